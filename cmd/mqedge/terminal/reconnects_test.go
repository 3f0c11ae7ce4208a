package terminal

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

func TestReconnectingClientsAreListedWithTheirAddresses(t *testing.T) {
	var s admintest.Scene
	s.Fight("meter-0001", noon, "203.0.113.7", "198.51.100.24")
	s.Fight("two  spaces\x1b[31m\xff", noon, "2001:db8::77")
	s.Fight("default", noon.Add(-20*time.Minute), "192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.5", "192.0.2.6")
	all := s.Reconnects.Report("", noon)
	some := reconnect.Report{Total: 1024, Incomplete: true, Clients: all.Clients[:1]}
	for name, report := range map[string]reconnect.Report{"reconnects": all, "reconnects_incomplete": some, "reconnects_none": {}} {
		var got strings.Builder
		if err := RenderReconnects(&got, report, noon.Add(time.Second), 0); err != nil {
			t.Fatal(err)
		}
		checkGolden(t, name, got.String())
	}
}

func TestTheStatusPointsToReconnectingClients(t *testing.T) {
	for n, want := range map[int]bool{0: false, 2: true} {
		var got strings.Builder
		if err := Render(&got, admin.Status{Reconnecting: n}, 0); err != nil || strings.Contains(got.String(), "see mqedge reconnects") != want {
			t.Errorf("with %d client ids: %v\n%s", n, err, &got)
		}
	}
}
