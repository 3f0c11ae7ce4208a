package acme

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// pauses returns those between ten orders, each of which is placed as early as possible, but not before it is due.
func pauses(life, due time.Duration, operatorWaits bool) (all []time.Duration) {
	s := Series{}.withOrder(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	for range 9 {
		pause := max(s.next(s.Last.Add(life), operatorWaits).Sub(s.Last), due)
		all, s = append(all, pause), s.withOrder(s.Last.Add(pause))
	}
	return all
}

func TestPausesBetweenOrdersGrow(t *testing.T) {
	const s, m, h, day = time.Second, time.Minute, time.Hour, 24 * time.Hour
	for name, c := range map[string]struct{ got, want []time.Duration }{
		"always due":          {pauses(90*day, 0, false), []time.Duration{0, 10 * s, m, 10 * m, 30 * m, h, 3 * h, 6 * h, 6 * h}},
		"an operator waits":   {pauses(90*day, 0, true), []time.Duration{0, 10 * s, m, 2 * m, 3 * m, 4 * m, 5 * m, 6 * m, 6 * m}},
		"lifetime of an hour": {pauses(h, 0, false), []time.Duration{0, 10 * s, m, 10 * m, 30 * m, 40 * m, 40 * m, 40 * m, 40 * m}},
		"regular renewals":    {pauses(day, 5*m, false), slices.Repeat([]time.Duration{5 * m}, 9)},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: the pauses are %v, want %v", name, c.got, c.want)
		}
	}
}

func TestNeitherReloadsNorRestartsEndThePauseBetweenOrders(t *testing.T) {
	t.Parallel()
	for name, b := range map[string]behaviour{"always due": {renewalInfo: true}, "refused": {orderStatus: http.StatusForbidden}} {
		ca, o := startFakeCA(t, b)
		began, c := time.Now(), idle(t, o)
		for range 5 {
			c.step(t.Context())
			c.Retry()
			c.step(t.Context())
			c = idle(t, o)
		}
		allowed := 2
		for time.Since(began) >= pauseAfter(allowed) && allowed < 10 { // The machine may have been slow.
			allowed++
		}
		if n := len(ca.orders()); n < 2 || n > allowed {
			t.Errorf("%s: %d orders, want 2 to %d", name, n, allowed)
		}
	}
}

// busyPeers are edges that have placed orders.
type busyPeers struct {
	alone
	series Series
}

func (p busyPeers) Series(string) Series { return p.series }

func TestOrdersOfOtherEdgesCountUnlessTheirClockIsFarAhead(t *testing.T) {
	for ahead, want := range map[time.Duration]int{5 * time.Minute: 0, time.Hour: 1} {
		ca, o := startFakeCA(t, behaviour{})
		c := idle(t, o)
		c.peers = busyPeers{series: Series{Count: 3, Last: time.Now().Add(ahead)}}
		c.step(t.Context())
		if n := len(ca.orders()); n != want {
			t.Errorf("%v ahead: %d orders, want %d", ahead, n, want)
		}
	}
}

func TestOrdersThatTheLibraryRepeatsCountInTheFirstMinute(t *testing.T) {
	t.Parallel()
	ca, o := startFakeCA(t, behaviour{orderStatus: http.StatusInternalServerError})
	c := idle(t, o)
	c.ownSeries = Series{Count: 1, First: time.Now().Add(time.Hour), Last: time.Now()} // The first minute outlasts the test.
	c.step(t.Context())
	if n, s := len(ca.orders()), c.Status(); n != 2 || !strings.Contains(s.Error, "three orders") {
		t.Errorf("%d more orders, want 2: %+v", n, s)
	}
}
