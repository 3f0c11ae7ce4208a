package resolve

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// zone has the responses by "name network" or, for all other names, by network. A response is an address, "silent" or "fail", and may begin
// with "slow ". A missing one states that there is no address.
type zone map[string]string

const slow = 1500 * time.Millisecond

type server struct {
	mu      sync.Mutex
	zone    zone
	queries map[string]int // by network
}

func (s *server) set(z zone) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.zone, s.queries = z, make(map[string]int)
}

func (s *server) query(ctx context.Context, network, name string) ([]netip.Addr, error) {
	s.mu.Lock()
	s.queries[network]++
	response, ok := s.zone[name+" "+network]
	if !ok {
		response = s.zone[network]
	}
	s.mu.Unlock()
	response, isSlow := strings.CutPrefix(response, "slow ")
	if isSlow {
		time.Sleep(slow)
	}
	switch response {
	case "":
		return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
	case "fail":
		return nil, &net.DNSError{Err: "server misbehaving"}
	case "silent":
		<-ctx.Done()
		return nil, &net.DNSError{Err: "timeout", IsTimeout: true}
	}
	return []netip.Addr{netip.MustParseAddr(response)}, nil
}

// name returns a name whose search list leads to "a.", "b." and "emqx.".
func (s *server) name(t *testing.T) *Name {
	n := New("emqx", Options{Query: s.query})
	n.search = func(string) ([]netip.Addr, []string) { return nil, []string{"a.", "b.", "emqx."} }
	t.Cleanup(n.Close)
	return n
}

func TestEachFamilyKeepsItsLastAnswer(t *testing.T) {
	const v4, v6, new4, new6 = "10.0.0.1", "fd00::1", "10.0.0.2", "fd00::2"
	both := zone{"a. ip4": v4, "a. ip6": v6}
	for what, c := range map[string]struct {
		before, now zone
		takes       time.Duration
		want        string
		late        string // The addresses after all queries have ended, if they differ.
		stale       bool
	}{
		"AAAA is ignored":         {now: zone{"ip4": v4, "ip6": "silent"}, takes: familyWait, want: v4},
		"A is ignored":            {now: zone{"ip4": "silent", "ip6": v6}, takes: familyWait, want: v6},
		"AAAA has always failed":  {now: zone{"ip4": v4, "ip6": "fail"}, want: v4},
		"the only family is slow": {now: zone{"a. ip4": "slow " + v4}, takes: slow, want: v4},
		"one family is late":      {now: zone{"ip4": "slow " + v4, "ip6": v6}, takes: familyWait, want: v6, late: v4 + " " + v6},

		"A begins to fail":    {before: both, now: zone{"ip4": "fail", "ip6": new6}, want: v4 + " " + new6, stale: true},
		"AAAA becomes silent": {before: both, now: zone{"ip4": new4, "ip6": "silent"}, takes: familyWait, want: new4 + " " + v6, stale: true},
		"a family is removed": {before: both, now: zone{"ip4": v4}, want: v4},
		"the removal is late": {before: both, now: zone{"ip4": v4, "ip6": "slow "}, takes: familyWait, want: v4 + " " + v6, late: v4},
		"the name is removed": {before: both, now: zone{"a. ip6": "slow "}, takes: slow, want: v4 + " " + v6, stale: true},

		"another domain has the other family": {now: zone{"a. ip4": v4, "b. ip6": new6}, want: v4},
		"another domain is faster":            {now: zone{"a. ip4": "slow " + v4, "ip4": new4, "b. ip6": new6}, takes: slow, want: v4},
		"AAAA is ignored in every domain":     {now: zone{"emqx. ip4": v4, "ip6": "silent"}, takes: 3 * familyWait, want: v4},
		"an unrelated domain fails":           {now: zone{"a. ip4": "fail", "a. ip6": "fail", "b. ip4": v4}, want: v4},
		"a failure leads to no other domain":  {before: both, now: zone{"a. ip4": "fail", "b. ip4": new4}, want: v4 + " " + v6, stale: true},
		"the host moves to another domain":    {before: both, now: zone{"b. ip4": new4, "b. ip6": "fail"}, want: new4},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s server
				n := s.name(t)
				s.set(c.before)
				n.Lookup(t.Context())
				s.set(c.now)
				began := time.Now()
				got, _ := n.Lookup(t.Context())
				if took := time.Since(began); fmt.Sprint(got) != "["+c.want+"]" || took != c.takes {
					t.Errorf("got %v after %v, want %s after %v", got, took, c.want, c.takes)
				}
				time.Sleep(2 * queryTimeout)
				want := "[" + cmp.Or(c.late, c.want) + "]"
				for _, when := range []string{"after all queries", "after the next lookup"} {
					if got, err := n.Current(); fmt.Sprint(got) != want || (err != nil) != c.stale {
						t.Errorf("%s: got %v, %v; want %s, stale: %t", when, got, err, want, c.stale)
					}
					n.Lookup(t.Context())
				}
			})
		})
	}
}

func TestAnIgnoredQueryIsNotRepeatedAndDelaysOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s server
		s.set(zone{"ip4": "10.0.0.1", "ip6": "silent"})
		n, began := s.name(t), time.Now()
		for range 100 {
			n.Lookup(t.Context())
			n.AwaitLate(t.Context())
		}
		synctest.Wait()
		if took := time.Since(began); s.queries["ip4"] != 100 || s.queries["ip6"] != 1 || took != familyWait+slowFamilyWait {
			t.Errorf("%v queries in %v", s.queries, took)
		}
	})
}

func TestASilentServerDoesNotMeanThatTheNameIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s server
		s.set(zone{"ip4": "silent", "ip6": "silent"})
		n := s.name(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		n.Lookup(ctx)
		time.Sleep(queryTimeout)
		if _, err := n.Current(); err == nil || meansNoAddress(err) {
			t.Errorf("got %v, want a timeout", err)
		}
	})
}

func TestLiteralsAndTheHostsFileNeedNoQuery(t *testing.T) {
	for host, want := range map[string]string{"::ffff:10.0.0.1": "10.0.0.1", "fe80::1%lo": "fe80::1%lo", "localhost": "127.0.0.1"} {
		if static, names := searchSystem(host); !slices.Contains(static, netip.MustParseAddr(want)) || len(names) > 0 {
			t.Errorf("%s: addresses %v, names %v", host, static, names)
		}
	}
}

func TestTheDialerConnectsWhileAAAAIsIgnored(t *testing.T) {
	l := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	var s server
	s.set(zone{"emqx.test. ip4": "127.0.0.1", "ip6": "silent"})
	must.Value(Dialer{Query: s.query}.DialContext(t.Context(), "tcp", "emqx.test:"+port))(t).Close()
}
