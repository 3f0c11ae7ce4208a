package dial

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// dnsServer answers, fails or is silent.
type dnsServer struct {
	mu        sync.Mutex
	addresses []netip.Addr
	err       error
	silent    bool
	asked     int
	changes   []error // that were told
}

func (d *dnsServer) resolve(ctx context.Context, network, _ string) ([]netip.Addr, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if network == "ip4" {
		d.asked++
	}
	if d.silent {
		d.mu.Unlock()
		<-ctx.Done()
		d.mu.Lock()
		return nil, ctx.Err()
	}
	return slices.DeleteFunc(slices.Clone(d.addresses), func(ip netip.Addr) bool { return ip.Is4() != (network == "ip4") }), d.err
}

func (d *dnsServer) set(silent bool, err error, addresses ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.silent, d.err, d.addresses = silent, err, nil
	for _, a := range addresses {
		d.addresses = append(d.addresses, netip.MustParseAddr(a))
	}
}

func (d *dnsServer) names() *Names {
	n := NewNames(func(_ string, err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.changes = append(d.changes, err)
	})
	n.resolve = d.resolve
	return n
}

func TestANameKeepsItsLastAddressesWhileTheResolverFails(t *testing.T) {
	refused := errors.New("server misbehaving")
	for what, outage := range map[string]func(*dnsServer){
		"it fails":            func(d *dnsServer) { d.set(false, refused) },
		"it knows no address": func(d *dnsServer) { d.set(false, nil) },
		"it is silent":        func(d *dnsServer) { d.set(true, nil) },
	} {
		synctest.Test(t, func(t *testing.T) {
			d := new(dnsServer)
			n := d.names()
			d.set(false, nil, "10.0.0.1")
			check := func(want string) {
				t.Helper()
				began := time.Now()
				got, err := n.lookup(t.Context(), "emqx.", cacheTTL)
				if err != nil || !slices.Equal(got, []netip.Addr{netip.MustParseAddr(want)}) {
					t.Errorf("%s: %v %v, want %s", what, got, err, want)
				}
				if took := time.Since(began); took > staleWait {
					t.Errorf("%s: it took %v", what, took)
				}
			}
			check("10.0.0.1")
			outage(d)
			for range 200 { // clients in a minute
				time.Sleep(300 * time.Millisecond)
				check("10.0.0.1")
			}
			d.set(false, nil, "10.0.0.2")
			time.Sleep(2 * queryTimeout)
			n.lookup(t.Context(), "emqx.", cacheTTL) // has it asked for
			synctest.Wait()
			check("10.0.0.2")
			if len(d.changes) != 2 || d.changes[0] == nil || d.changes[1] != nil {
				t.Errorf("%s: told %v, want an error once, and its end", what, d.changes)
			}
		})
	}
}

func TestAnUnknownNameIsAnErrorAndConcurrentLookupsShareAQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(dnsServer)
		n := d.names()
		defer n.Close()
		d.set(true, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() {
				if got, err := n.lookup(ctx, "emqx.", cacheTTL); err == nil {
					t.Errorf("got %v", got)
				}
			})
		}
		all.Wait()
		synctest.Sleep(queryTimeout)
		if d.asked != 1 {
			t.Errorf("it was asked %d times", d.asked)
		}
		if len(d.changes) != 0 {
			t.Errorf("told %v though no address is used", d.changes)
		}
	})
}

func TestCloseEndsTheOpenQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNames(nil)
		var open atomic.Int32
		n.resolve = func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			open.Add(1)
			<-ctx.Done()
			open.Add(-1)
			return nil, ctx.Err()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n.addresses(ctx, "emqx:1883", cacheTTL); err == nil {
			t.Error("the name was resolved")
		}
		n.Close()
		if open.Load() > 0 {
			t.Error("the query is still open")
		}
	})
}

func TestAStormOfClientsCausesFewQueries(t *testing.T) {
	for name, addresses := range map[string][]string{"the addresses do not work": {"10.0.0.1"}, "the name is unknown": nil} {
		synctest.Test(t, func(t *testing.T) {
			d := new(dnsServer)
			d.set(false, nil, addresses...)
			n := d.names()
			for range 1000 {
				n.lookup(t.Context(), "emqx.", failureTTL)
				time.Sleep(time.Millisecond)
			}
			if want := int(time.Second / failureTTL); d.asked != want {
				t.Errorf("%s: %d queries in a second, want %d", name, d.asked, want)
			}
		})
	}
}

func TestRestoredAddressesAreOnlyUsedIfTheResolverFails(t *testing.T) {
	var d dnsServer
	d.set(false, nil, "192.0.2.1")
	old := d.names()
	defer old.Close()
	if _, err := old.lookup(t.Context(), "emqx.test", cacheTTL); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(){
		"192.0.2.1": func() { d.set(false, errors.New("server misbehaving")) },
		"192.0.2.2": func() { d.set(false, nil, "192.0.2.2") },
	} {
		synctest.Test(t, func(t *testing.T) {
			change()
			next := d.names()
			defer next.Close()
			next.Restore(old.Known())
			if got, err := next.lookup(t.Context(), "emqx.test", cacheTTL); err != nil || got[0].String() != want {
				t.Errorf("got %v, %v; want %s", got, err, want)
			}
		})
	}
}

func TestANameStopsBeingStaleWithoutANewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, outage := new(dnsServer), errors.New("server misbehaving")
		n := d.names()
		defer n.Close()
		d.set(false, nil, "10.0.0.1")
		n.lookup(t.Context(), "emqx.", cacheTTL)
		d.set(false, outage)
		time.Sleep(cacheTTL)
		n.lookup(t.Context(), "emqx.", cacheTTL)
		if err := n.Stale("emqx."); !errors.Is(err, outage) {
			t.Errorf("during the outage: %v", err)
		}
		d.set(false, nil, "10.0.0.1")
		time.Sleep(cacheTTL)
		n.Stale("emqx.")
		synctest.Wait()
		if err := n.Stale("emqx."); err != nil {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func TestALateFamilyIsTriedAfterTheFirstHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(dnsServer)
		d.set(false, nil, "10.0.0.1", "fd00::1")
		n := d.names()
		defer n.Close()
		n.resolve = func(ctx context.Context, network, host string) ([]netip.Addr, error) {
			if network == "ip4" {
				time.Sleep(time.Second)
			}
			return d.resolve(ctx, network, host)
		}
		const addr = "emqx.:1883"
		refused := errors.New("connection refused")
		if first, err := n.addresses(t.Context(), addr, cacheTTL); len(first) != 1 || !n.mayHaveAlternatives(addr, refused) {
			t.Fatalf("got %v, %v; want one address, and more to come", first, err)
		}
		all := n.alternatives(t.Context(), addr, refused)
		synctest.Wait()
		if known := n.Known()["emqx."]; len(all) != 2 || len(known) != 2 {
			t.Errorf("got %v and kept %v, want both families", all, known)
		}
	})
}
