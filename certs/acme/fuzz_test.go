package acme

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzBundle checks the certificates that other edges send.
func FuzzBundle(f *testing.F) {
	cert, key := testcert.PEM(f, testcert.NewCA(f), testcert.Loopback())
	head := accountLine + "https://ca.example/1\n" + timeLine + "2030-01-02T03:04:05Z\n"
	f.Add(slices.Concat([]byte(head), cert, key))
	testfuzz.Fuzz(f, func(t *testing.T, data []byte) {
		b, err := parseBundle(data)
		if err != nil {
			return
		}
		if account := b.account(); strings.Contains(account, "\n") {
			t.Errorf("the account is %q", account)
		}
		if b.check(nil, b.leaf.NotAfter.Add(time.Second)) == nil {
			t.Error("the certificate is accepted after its end")
		}
	})
}

// FuzzSeries checks that no history of orders from another edge stops renewals for longer than the longest pause.
func FuzzSeries(f *testing.F) {
	f.Add([]byte(`{"count":3,"first":"2030-01-01T00:00:00Z","last":"2030-01-01T00:10:00Z","failed":true}`), false)
	f.Add([]byte(`{"count":-9223372036854775808}`), true)
	testfuzz.Fuzz(f, func(t *testing.T, value []byte, operatorWaits bool) {
		var s Series
		if json.Unmarshal(value, &s) != nil {
			return
		}
		expires := s.Last.Add(24 * time.Hour)
		if pause := s.next(expires, operatorWaits).Sub(s.Last); pause > slices.Max(retryDelays[:]) {
			t.Errorf("%+v leads to a pause of %v", s, pause)
		}
		if next := s.withOrder(expires); next.Count > len(retryDelays)+1 {
			t.Errorf("%+v is followed by %+v", s, next)
		}
	})
}
