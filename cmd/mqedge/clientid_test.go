package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin/admintest"
)

// commandOutput returns all that a command line prints, followed by its error.
func commandOutput(line string) string {
	var out strings.Builder
	root := newRoot()
	root.SetArgs(strings.Fields(line))
	root.SetOut(&out)
	root.SetErr(&out)
	fmt.Fprint(&out, root.Execute())
	return out.String()
}

func TestAClientIDCanBeTheArgument(t *testing.T) {
	s := admintest.Busy()
	s.NotServed = append(s.NotServed, s.NotServed[0])
	s.NotServed[0].ClientID, s.NotServed[len(s.NotServed)-1].ClientID = "expired-1", "expired-2"
	s.Fight("twin-1", time.Now(), "192.0.2.1")
	s.Fight("twin-2", time.Now(), "192.0.2.2")
	at := " --admin " + s.Serve(t, admintest.Loopback, "")
	for _, test := range []struct{ command, id, other string }{
		{"connections --limit 1000", "dev-799", "dev-798"}, {"refused", "expired-1", "expired-2"}, {"reconnects", "twin-1", "twin-2"},
	} {
		if all := commandOutput(test.command + at); !strings.Contains(all, test.other) {
			t.Errorf("%s lacks %s:\n%s", test.command, test.other, all)
		}
		if got := commandOutput(test.command + " " + test.id + at); !strings.Contains(got, test.id) || strings.Contains(got, test.other) {
			t.Errorf("%s %s:\n%s", test.command, test.id, got)
		}
	}
	for _, line := range []string{"connections 192.0.2.1", "refused 192.0.2.0/24", "reconnects 2001:db8::1", "kick 192.0.2.1"} {
		if got := commandOutput(line + at); !strings.Contains(got, "looks like an address") {
			t.Errorf("%s:\n%s", line, got)
		}
	}
}
