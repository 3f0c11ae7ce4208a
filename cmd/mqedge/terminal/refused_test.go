package terminal

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestRefusedClientsAreATable(t *testing.T) {
	one := admintest.Refused(noon)
	one.Total, one.Refused = 1, one.Refused[:1]
	for _, test := range []struct {
		name  string
		list  admin.RefusedList
		width int
	}{{"refused", admintest.Refused(noon), 0}, {"refused_wide", admintest.Refused(noon), 200}, {"refused_one", one, 0}, {"refused_none", admin.RefusedList{}, 0}} {
		var got bytes.Buffer
		if err := RenderRefused(&got, admin.RefusedQuery{}, test.list, noon.Add(5*time.Second), test.width); err != nil {
			t.Fatal(err)
		}
		checkGolden(t, test.name, got.String())
		for line := range strings.Lines(got.String()) {
			if line = strings.TrimSuffix(line, "\n"); columns(line) > max(test.width, 80) || admin.Printable(line) != line {
				t.Errorf("%s: not fit for the terminal: %q", test.name, line)
			}
		}
	}
}

func TestRefusedSaysThatATCPListenerSeesNoLogins(t *testing.T) {
	var list, groups bytes.Buffer
	must.Succeed(t, RenderRefused(&list, admin.RefusedQuery{}, admin.RefusedList{TCPListeners: []string{"devices"}}, noon, 200))
	must.Succeed(t, RenderRefusedGroups(&groups, admin.RefusedQuery{}, admin.Groups{TCPListeners: []string{"a", "b"}}, 200))
	if got := list.String(); !strings.Contains(got, "Listener devices has protocol tcp") || strings.Contains(got, "no clients were refused") {
		t.Errorf("the list is %q", got)
	}
	if got := groups.String(); !strings.Contains(got, "Listeners a, b have protocol tcp") {
		t.Errorf("the groups are %q", got)
	}
}
