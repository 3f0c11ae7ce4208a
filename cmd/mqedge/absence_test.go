package main

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAPercentageOfTheClientsIsRoundedUp(t *testing.T) {
	for _, test := range []struct {
		flag          string
		clients, want int
	}{
		{"2", 1, 1}, {"2", 50, 1}, {"2", 51, 2}, {"2%", 100_000, 2000},
		{"7", 100, 7}, {"0.5", 1000, 5}, {"0.01", 100_000, 10}, {"100", 30, 30}, {"0", 100_000, 0},
	} {
		var p percentage
		must.Succeed(t, p.Set(test.flag))
		if got := p.of(test.clients); got != test.want {
			t.Errorf("%s of %d clients = %d, want %d", test.flag, test.clients, got, test.want)
		}
	}
}

func TestAPercentageOutsideItsRangeIsRejected(t *testing.T) {
	for _, text := range []string{"", "%", "-1", "101", "0.001", "NaN", "Inf", "2,5", "few"} {
		if err := new(percentage).Set(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestTheSuggestedLimitIsTheLowestThatAcceptsTheAbsentClients(t *testing.T) {
	for clients := 1; clients <= 300; clients++ {
		for absent := 1; absent <= clients; absent++ {
			a := absence{absent: absent, clients: clients}
			a.limit = percentage(a.sufficientPercent()) * onePercent
			lower := absence{absent, clients, a.limit - onePercent}
			if !a.isTolerable() || lower.isTolerable() || a.limit > 100*onePercent {
				t.Fatalf("for %s clients, the error suggests the limit %v", a.share(), a.limit)
			}
		}
	}
}
