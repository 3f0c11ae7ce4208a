package acme

import (
	"crypto/x509"
	"math/big"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
)

func TestCertificatesAreRenewedAtDifferentTimes(t *testing.T) {
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	const day = 24 * time.Hour
	seen := map[time.Time]bool{}
	for serial := range int64(100) {
		leaf := &x509.Certificate{SerialNumber: big.NewInt(serial), NotBefore: begin, NotAfter: begin.Add(90 * day)}
		at := renewal(leaf, window{})
		if at.Before(begin.Add(55*day)) || at.After(begin.Add(60*day)) || !at.Equal(renewal(leaf, window{})) {
			t.Errorf("certificate %d is renewed after %v", serial, at.Sub(begin))
		}
		seen[at] = true
		w := window{begin.Add(10 * day), begin.Add(12 * day)}
		if at := renewal(leaf, w); at.Before(w.start) || !at.Before(w.end) {
			t.Errorf("certificate %d is renewed outside of the window, after %v", serial, at.Sub(begin))
		}
	}
	if len(seen) < 90 {
		t.Errorf("%d different times", len(seen))
	}
}

// eachCertificate calls f with certificates of a lifetime whose serial numbers differ, and with a function that gives the time at which a
// share of that lifetime has passed.
func eachCertificate(days int, f func(leaf *x509.Certificate, after func(share float64) time.Time)) {
	begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	life := time.Duration(days) * 24 * time.Hour
	after := func(share float64) time.Time { return begin.Add(time.Duration(share * float64(life))) }
	for serial := range int64(200) {
		f(&x509.Certificate{SerialNumber: big.NewInt(serial), NotBefore: begin, NotAfter: begin.Add(life)}, after)
	}
}

func TestALateWindowDoesNotDelayTheRenewalUntilTheExpiryWarning(t *testing.T) {
	const timeForRetries = 6 * time.Hour
	for name, shares := range map[string][2]float64{
		"the last days": {0.85, 1}, "after the expiry": {1.1, 1.2}, "from early to late": {0.5, 1}, "years ahead": {100, 200},
	} {
		for _, days := range []int{6, 45, 90, 398} {
			eachCertificate(days, func(leaf *x509.Certificate, after func(float64) time.Time) {
				at := renewal(leaf, window{after(shares[0]), after(shares[1])})
				expiry := certs.Expiry{What: certs.Certificate, NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}
				if urgency, _, _ := expiry.Check(at.Add(timeForRetries)); urgency != certs.Fine {
					t.Fatalf("%s: a certificate for %d days is renewed with %v left, too close to the warning", name, days, leaf.NotAfter.Sub(at))
				}
			})
		}
	}
}

func TestTheWindowsOfLetsEncryptAreFollowed(t *testing.T) {
	for days, middle := range map[int]float64{6: 0.5, 45: 2.0 / 3, 64: 2.0 / 3, 90: 2.0 / 3} {
		eachCertificate(days, func(leaf *x509.Certificate, after func(float64) time.Time) {
			w := window{after(middle - 0.012), after(middle + 0.012)}
			if at := renewal(leaf, w); at.Before(w.start) || at.After(w.end) {
				t.Fatalf("a certificate for %d days is renewed at %v, want a time from %v to %v", days, at, w.start, w.end)
			}
		})
	}
}

func TestFailedOrdersStayBelowTheLimitOfLetsEncrypt(t *testing.T) {
	var passed time.Duration
	attempts := 0
	for passed < time.Hour {
		attempts++
		passed += retryDelay(attempts)
	}
	if attempts > 5 {
		t.Errorf("%d attempts in the first hour", attempts)
	}
	if retryDelay(0) != retryDelay(1) || retryDelay(1000) != 6*time.Hour {
		t.Error("the bounds are wrong")
	}
}
