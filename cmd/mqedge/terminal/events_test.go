package terminal

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/journal"
)

func TestARepeatedEventShowsWhenItBegan(t *testing.T) {
	latest := time.Date(2026, 5, 4, 12, 0, 0, 0, time.Local)
	for first, want := range map[time.Time]string{
		latest.Add(-4 * time.Minute): "(3 times since 11:56:00)",
		latest.AddDate(0, 0, -1):     "(3 times since 2026-05-03 12:00:00)",
	} {
		got := Event(journal.Event{Time: latest, FirstTime: first, Count: 3, Level: "warn", Text: "refused"}, 0)
		if want = "2026-05-04 12:00:00  warn   refused " + want + "\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnEventBeginsWithItsNode(t *testing.T) {
	e := journal.Event{Text: "endpoint is down", Attributes: []journal.Attribute{{Name: "upstream", Value: "emqx"}, {Name: "node", Value: "node3"}}}
	if got, want := eventText(e), "node3: endpoint is down upstream=emqx"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
