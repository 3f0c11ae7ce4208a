package dns

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/resolve"
)

// maxLookups limits how many SRV targets are looked up at once.
const maxLookups = 32

// hosts keeps the addresses of the configured name, or of the SRV targets. It is not safe for concurrent use.
type hosts struct {
	query     resolve.QueryFunc
	inherited map[string][]netip.Addr // The addresses from before a reload or an upgrade, by name without a final dot.
	byName    map[string]*host
	late      chan struct{} // Signals a late response: one that arrived after lookUp had returned.
}

type host struct {
	name   *resolve.Name
	usable []netip.Addr
}

// newHosts starts with the addresses of the known endpoints. Those that are not named after an SRV target belong to name.
func newHosts(query resolve.QueryFunc, name string, known []balancer.Endpoint) *hosts {
	h := &hosts{query: query, inherited: make(map[string][]netip.Addr), byName: make(map[string]*host), late: make(chan struct{}, 1)}
	for _, e := range known {
		if addr, err := netip.ParseAddrPort(e.Addr); err == nil {
			owner := cmp.Or(e.Name, withoutDot(name))
			h.inherited[owner] = append(h.inherited[owner], addr.Addr())
		}
	}
	return h
}

// lookUp resolves these names, and forgets all others.
func (h *hosts) lookUp(ctx context.Context, names []string) {
	h.keepOnly(names)
	for _, name := range names {
		if h.byName[name] == nil {
			o := resolve.Options{Query: h.query, Known: h.inherited[withoutDot(name)], OnLate: h.signalLate}
			h.byName[name] = &host{name: resolve.New(name, o)}
		}
	}
	h.inherited = nil
	var lookups sync.WaitGroup
	slots := make(chan struct{}, maxLookups)
	for _, host := range h.byName {
		slots <- struct{}{}
		lookups.Go(func() {
			host.name.Lookup(ctx)
			<-slots
		})
	}
	lookups.Wait()
}

// keepOnly forgets all other names, and ends their queries.
func (h *hosts) keepOnly(names []string) {
	for name, host := range h.byName {
		if !slices.Contains(names, name) {
			host.name.Close()
			delete(h.byName, name)
		}
	}
}

// addresses returns the last usable addresses of a name of the last lookup. An error says why they are missing or may be out of date.
func (h *hosts) addresses(name string) ([]netip.Addr, error) {
	host := h.byName[name]
	ips, err := host.name.Current()
	ips = slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return ip.IsUnspecified() || ip.IsMulticast() })
	if len(ips) > 0 {
		host.usable = ips
	}
	if err != nil || len(ips) == 0 {
		return host.usable, emptyResultError(err)
	}
	return ips, nil
}

// watchUntil calls onLate after each late response, until end delivers the result of [Source.awaitNextQuery], which it returns.
func (h *hosts) watchUntil(end <-chan bool, onLate func()) (queryIsDue bool) {
	for {
		select {
		case result := <-end:
			return result
		case <-h.late:
			onLate()
		}
	}
}

func (h *hosts) signalLate() { beat.Wake(h.late) }

func withoutDot(name string) string { return strings.TrimSuffix(name, ".") }
