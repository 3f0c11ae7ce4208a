package gossip

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testlog"
)

func TestManyMembersThatDieTogetherCauseOneOrTwoLogLines(t *testing.T) {
	out := &testlog.Buffer{}
	log := slog.New(slog.NewTextHandler(out, nil))
	var s unreachable
	now := noon
	at := netip.MustParseAddrPort("10.0.0.1:7946")
	tick := func(to time.Time) {
		for now.Before(to) {
			if due := s.report(log, now); !due.IsZero() && due.Sub(now) > unreachableInterval {
				t.Fatalf("due in %v", due.Sub(now))
			}
			now = now.Add(100 * time.Millisecond)
		}
	}
	s.add("alone~1", at, now)
	tick(noon.Add(time.Minute))
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "name=alone~1 address=10.0.0.1:7946") {
		t.Fatalf("of one: %s", got)
	}
	for i := range 50 { // within five seconds
		s.add(fmt.Sprintf("n%d~1", i), at, now)
		tick(now.Add(100 * time.Millisecond))
	}
	tick(now.Add(time.Minute))
	got := strings.TrimPrefix(out.String(), strings.SplitAfter(out.String(), "\n")[0])
	if lines := strings.Count(got, "\n"); lines != 2 {
		t.Errorf("%d lines for fifty:\n%s", lines, got)
	}
	if !strings.Contains(got, "count=") || strings.Contains(got, "n49~1") {
		t.Errorf("%s", got)
	}
}
