package overload

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFleetRetriesUntilMostOfItIsBack(t *testing.T) {
	for name, c := range map[string]struct {
		fault            fakeProxy
		lasts            time.Duration
		earliest, latest time.Duration
		back             int
	}{
		"no fault":          {relays, 0, time.Second / 2, 2 * time.Second, 90},
		"refusals":          {refuses, 5 * time.Second, 5 * time.Second, 15 * time.Second, 90},
		"timeouts":          {resets, 8 * time.Second, connectTimeout, 15 * time.Second, 90},
		"an endless outage": {refuses, time.Hour, time.Minute, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			n := nodeWith(func(r *http.Request) ([]byte, string) {
				if time.Since(began) < c.lasts {
					return c.fault(r)
				}
				return relays(r)
			})
			r := runFleet(t.Context(), n, Options{Fleet: 100, Logins: 100, For: time.Minute})
			if r.Accepted != c.back || r.FleetTook < c.earliest || r.FleetTook > c.latest {
				t.Errorf("%s: %d devices are back after %v, want %d after %v to %v", name, r.Accepted, r.FleetTook, c.back, c.earliest, c.latest)
			}
		})
	}
}
