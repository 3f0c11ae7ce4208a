package acme

import (
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestReplacesIsDroppedOnlyIfTheCARejectsTheOrder(t *testing.T) {
	t.Parallel()
	for status, dropped := range map[int]bool{
		400: true, 403: true, 404: true, 409: true, 500: true,
		408: false, 429: false, 502: false, 503: false, 504: false, noResponse: false,
	} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			ca, o := startFakeCA(t, behaviour{renewalInfo: true, replacesStatus: status})
			idle(t, o).step(t.Context())
			restarted := idle(t, o)
			restarted.step(t.Context())
			orders, s := ca.orders()[1:], restarted.Status()
			if orders[0] == "" || slices.Contains(orders, "") != dropped {
				t.Errorf("the orders replace %q", orders)
			}
			if renewed := s.Orders == 1 && s.Failures == 0; renewed != dropped {
				t.Errorf("renewed: %v, want %v: %+v", renewed, dropped, s)
			}
		})
	}
}

func TestAnOrderWithoutReplacesCountsAndTheNextAttemptHasTheFieldAgain(t *testing.T) {
	t.Parallel()
	ca, o := startFakeCA(t, behaviour{renewalInfo: true})
	c := idle(t, o)
	c.renew(t.Context(), nil)
	ca.mu.Lock()
	ca.orderStatus = http.StatusBadRequest
	ca.mu.Unlock()
	c.ownSeries = Series{First: time.Now().Add(time.Hour), Last: time.Now()} // The first minute outlasts the test.
	c.renew(t.Context(), c.bundle())
	c.renew(t.Context(), c.bundle())
	orders := ca.orders()[1:]
	if old := orders[0]; old == "" || !slices.Equal(orders, []string{old, "", old}) {
		t.Errorf("the orders replace %q, want three, and only the second without the field", orders)
	}
	if s := c.Status(); !strings.Contains(s.Error, "out of order") {
		t.Errorf("the CA's reason is missing: %+v", s)
	}
}

func TestLongPebbleRenewsACertificateThatCannotBeReplaced(t *testing.T) {
	f := startFront(t)
	a := f.authority(t, nil)
	c := New(options(t, a, "http-01", "mqtt.example.com"), &f.Answers, alone{}, slog.New(slog.NewTextHandler(t.Output(), nil)))
	c.step(t.Context())
	first := c.bundle()
	renew := func(what string) {
		t.Helper()
		before := c.bundle()
		c.ownSeries = Series{First: time.Now(), Last: time.Now()} // Each renewal begins a series.
		if c.renew(t.Context(), first); c.bundle() == before {
			t.Fatalf("%s was not renewed: %+v", what, c.Status())
		}
	}
	renew("a known certificate")
	testwait.For(t, func() string {
		if !strings.Contains(a.Log(), "is a replacement of") {
			return "Pebble has not seen the field replaces"
		}
		return ""
	})
	renew("a certificate that another edge has replaced")
	first.leaf.SerialNumber.SetInt64(7)
	renew("a certificate that the CA has forgotten")
}
