package dial

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/resolve"
)

const (
	// cacheTTL is how long the addresses of a name are used without another query.
	cacheTTL = time.Second
	// failureTTL replaces cacheTTL if no address of a name works, or none is known. It limits the queries during a reconnect storm.
	failureTTL = 250 * time.Millisecond
	// staleWait is how long connections wait for an answer if older addresses are known. Otherwise a resolver that is
	// down would use up the whole connect timeout.
	staleWait    = 500 * time.Millisecond
	queryTimeout = 10 * time.Second
)

// Names is a DNS cache for the host names of endpoints. If the resolver fails, a name keeps its last addresses. All diallers of a process
// share one Names, so the addresses also survive a reload.
type Names struct {
	resolve  resolve.QueryFunc            // nil means the system's resolver
	onChange func(name string, err error) // may be nil

	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	queries sync.WaitGroup

	mu    sync.Mutex
	known map[string]*cacheEntry // by host; never evicted, because the hosts come from the configuration
}

type cacheEntry struct {
	source       *resolve.Name // makes the queries
	addresses    []netip.Addr
	queriedAt    time.Time     // when the last query ended
	err          error         // from the last query
	pending      chan struct{} // closed when the current query ends; nil if there is none
	pendingSince time.Time     // when the current query began
}

// NewNames returns an empty cache. onChange may be nil. It is called when a name can no longer be resolved, so that
// its last known addresses are used, and with a nil error when it can be resolved again.
func NewNames(onChange func(name string, err error)) *Names {
	n := &Names{onChange: onChange, known: make(map[string]*cacheEntry)}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Close cancels the open queries, and returns when they have ended. No further queries are made.
func (n *Names) Close() {
	n.mu.Lock()
	n.cancel()
	all := slices.Collect(maps.Values(n.known))
	n.mu.Unlock()
	n.queries.Wait()
	for _, e := range all {
		e.source.Close()
	}
}

// Known returns the last known addresses by name, for the process that replaces this one. Do not change the slices.
func (n *Names) Known() map[string][]netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := make(map[string][]netip.Addr)
	for host, e := range n.known {
		if len(e.addresses) > 0 {
			known[host] = e.addresses
		}
	}
	return known
}

// Prefetch resolves a host in the background, unless it has been looked up before.
func (n *Names) Prefetch(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known[host] == nil && n.ctx.Err() == nil {
		n.beginQuery(host, n.add(host, nil))
	}
}

// Stale returns the error of the latest query for a host whose previous addresses are still in use, or nil. It repeats a failed query in
// the background, because without new connections nothing else would notice that the resolver works again.
func (n *Names) Stale(host string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	e := n.known[host]
	if e == nil || len(e.addresses) == 0 {
		return nil
	}
	if e.err != nil && time.Since(e.queriedAt) >= cacheTTL && n.ctx.Err() == nil {
		n.beginQuery(host, e)
	}
	return e.err
}

// Restore adds the addresses that the previous process knew. They are only used if the resolver fails or is slow.
// Call it before the first connection.
func (n *Names) Restore(known map[string][]netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for host, addresses := range known {
		n.add(host, addresses)
	}
}

// add creates the entry of a host. n.mu is held.
func (n *Names) add(host string, known []netip.Addr) *cacheEntry {
	e := &cacheEntry{addresses: known}
	// OnLate is called if an answer arrives after Lookup has returned.
	e.source = resolve.New(host, resolve.Options{Query: n.resolve, Known: known, OnLate: func() { n.store(host, e) }})
	n.known[host] = e
	return e
}

// lookup returns the addresses of host, at least one if there is no error. Concurrent callers share one query.
func (n *Names) lookup(ctx context.Context, host string, maxAge time.Duration) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	e := n.known[host]
	if e == nil {
		e = n.add(host, nil)
	}
	switch age := time.Since(e.queriedAt); {
	case len(e.addresses) > 0 && age < maxAge:
		return e.addresses, nil
	case len(e.addresses) == 0 && age < failureTTL:
		return nil, e.err
	case n.ctx.Err() != nil:
		return nil, net.ErrClosed
	}
	n.beginQuery(host, e)
	pending := e.pending
	if len(e.addresses) > 0 {
		if e.err != nil {
			return e.addresses, nil // Do not wait: the last query failed, so this one may well time out.
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, e.pendingSince.Add(staleWait))
		defer cancel()
	}
	n.mu.Unlock()
	select {
	case <-pending:
	case <-ctx.Done():
	}
	n.mu.Lock()
	switch {
	case len(e.addresses) > 0:
		return e.addresses, nil
	case e.err != nil:
		return nil, e.err
	}
	return nil, &net.DNSError{Name: host, Err: ctx.Err().Error(), UnwrapErr: ctx.Err(), IsTimeout: true}
}

// beginQuery starts a query unless one is pending. n.mu is held.
func (n *Names) beginQuery(host string, e *cacheEntry) {
	if e.pending == nil {
		e.pending, e.pendingSince = make(chan struct{}), time.Now()
		n.queries.Go(func() { n.query(host, e) })
	}
}

// query resolves host and stores the answer in e.
func (n *Names) query(host string, e *cacheEntry) {
	ctx, cancel := context.WithTimeout(n.ctx, queryTimeout)
	defer cancel()
	e.source.Lookup(ctx)
	n.store(host, e)
	n.mu.Lock()
	defer n.mu.Unlock()
	close(e.pending)
	e.queriedAt, e.pending = time.Now(), nil
}

// store copies the current answer to e. It calls onChange if queries for a name with addresses have begun to fail, or work again.
func (n *Names) store(host string, e *cacheEntry) {
	n.mu.Lock()
	previousErr := e.err
	addresses, err := e.source.Current()
	e.addresses, e.err = addresses, err
	hasAddresses := len(e.addresses) > 0
	n.mu.Unlock()
	failedOrRecovered := (err == nil) != (previousErr == nil)
	if n.onChange != nil && n.ctx.Err() == nil && hasAddresses && failedOrRecovered {
		n.onChange(host, err)
	}
}

// addresses returns the addresses of addr, host:port, in the order in which to try them. An answer of the resolver is
// used again until it is older than maxAge.
func (n *Names) addresses(ctx context.Context, addr string, maxAge time.Duration) ([]netip.AddrPort, error) {
	host, port, err := split(addr)
	if err != nil {
		return nil, err
	}
	var found []netip.Addr
	switch ip, parseErr := netip.ParseAddr(host); {
	case parseErr == nil:
		found = []netip.Addr{ip}
	default:
		found, err = n.lookup(ctx, host, maxAge)
	}
	if err != nil {
		return nil, err
	}
	return withPort(found, port), nil
}

// alternatives returns all addresses of addr, after the ones that were tried have failed with err. There may be new ones, because the DNS
// record has changed, or because the answer for one address family has arrived late.
func (n *Names) alternatives(ctx context.Context, addr string, err error) []netip.AddrPort {
	e, port := n.cached(addr)
	if len(e.addresses) == 0 {
		return nil
	}
	if n.shouldResolveAgain(addr, err) {
		n.addresses(ctx, addr, failureTTL) // This refreshes e.source, which keeps its addresses if the query fails.
	}
	return withPort(e.source.AwaitLate(ctx), port)
}

// mayHaveAlternatives reports, without waiting, whether it is worth calling alternatives. n may be nil.
func (n *Names) mayHaveAlternatives(addr string, err error) bool {
	e, _ := n.cached(addr)
	return n.shouldResolveAgain(addr, err) || e.source != nil && e.source.ExpectsLate()
}

// soleAddress returns the address of addr if it has exactly one, and no query is needed to know it. n may be nil.
func (n *Names) soleAddress(addr string) (netip.AddrPort, bool) {
	if to, err := netip.ParseAddrPort(addr); err == nil {
		return netip.AddrPortFrom(to.Addr().Unmap(), to.Port()), true
	}
	e, port := n.cached(addr)
	if len(e.addresses) != 1 || time.Since(e.queriedAt) >= cacheTTL {
		return netip.AddrPort{}, false
	}
	return netip.AddrPortFrom(e.addresses[0].Unmap(), port), true
}

// shouldResolveAgain reports whether addr is a name that should be resolved again, because its addresses failed with err. n may be nil.
func (n *Names) shouldResolveAgain(addr string, err error) bool {
	e, _ := n.cached(addr)
	return len(e.addresses) > 0 && time.Since(e.queriedAt) >= failureTTL && !IsLocal(err)
}

// cached returns a copy of the entry for the host of addr, or a zero entry, and the port. n may be nil.
func (n *Names) cached(addr string) (cacheEntry, uint16) {
	host, port, err := split(addr)
	if n == nil || err != nil {
		return cacheEntry{}, 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if e := n.known[host]; e != nil {
		return *e, port
	}
	return cacheEntry{}, 0
}

func withPort(ips []netip.Addr, port uint16) []netip.AddrPort {
	all := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		all[i] = netip.AddrPortFrom(ip.Unmap(), port)
	}
	return all
}

func split(addr string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, err
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, &net.AddrError{Err: "invalid port", Addr: addr}
	}
	return host, uint16(number), nil
}
