package terminal

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/admintest"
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
