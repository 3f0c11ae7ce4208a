package resolve

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// familyWait is how long a lookup waits for the second address family (IPv4 or IPv6) once the query for the first has ended.
	familyWait = 100 * time.Millisecond
	// slowFamilyWait is how long [Name.AwaitLate] may wait for the slower family.
	slowFamilyWait = 2 * time.Second
	// queryTimeout limits one query. It is long enough for the resolver to fall back to the third name server of resolv.conf.
	queryTimeout = 15 * time.Second
)

// QueryFunc looks up one address family, as [net.Resolver.LookupNetIP] does.
type QueryFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Options are the settings of a [Name]. All are optional.
type Options struct {
	Query  QueryFunc    // The default is the system's resolver.
	Known  []netip.Addr // The addresses from before a reload or an upgrade.
	OnLate func()       // Called when a query ends after Lookup has returned, since [Name.Current] may have changed.
}

// Name is a host name with its last known addresses. A lookup tries candidates: the host by itself and with each search domain of
// resolv.conf. Each candidate gets one query per address family, IPv4 and IPv6.
//
// Only one Lookup or Close may run at a time; the other methods may be called at any time.
type Name struct {
	o      Options
	search func(host string) (static []netip.Addr, candidates []string) // Static addresses are IP literals or from /etc/hosts.

	ctx     context.Context // Close cancels it.
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu             sync.Mutex
	state          hostState
	pending        map[question]*query // A pending question is not sent again, which bounds sockets and goroutines.
	progress       chan struct{}       // It is closed and replaced whenever a query ends.
	lastCandidates []candidate         // From the previous lookup, for late results; nil during a lookup.
	awaitDeadline  time.Time           // For AwaitLate.
}

// New returns a name that has to be closed. The host may also be an IP address.
func New(host string, o Options) *Name {
	if o.Query == nil {
		o.Query = net.DefaultResolver.LookupNetIP
	}
	n := &Name{
		o: o, search: searchSystem, state: hostState{host: host, addrs: unmapped(o.Known)},
		pending: make(map[question]*query), progress: make(chan struct{}),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Close cancels the pending queries, and returns when they have ended.
func (n *Name) Close() {
	n.cancel()
	n.running.Wait()
}

// Current returns the addresses in the order in which to try them. Do not change the slice. An error says why there are none, or why some
// may be out of date. The failure of a family that had no addresses is no error as long as the other has some.
func (n *Name) Current() ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state.addrs, n.state.err
}

// Lookup queries both families and returns the same as [Name.Current]. When one family has addresses, it waits only briefly for the other.
// Pending queries continue after it has returned, and update the addresses when they end.
func (n *Name) Lookup(ctx context.Context) ([]netip.Addr, error) {
	host := n.state.host
	static, names := n.search(host)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastCandidates = nil
	if len(static) > 0 {
		n.state.addrs, n.state.err = static, nil
		return static, nil
	}
	hadNoAddresses := len(n.state.addrs) == 0
	tried := n.tryCandidates(ctx, names)
	tryUpdate := func() (updated bool) { return n.state.update(tried) } // False until enough queries have ended.
	if !n.await(ctx, tryUpdate) {
		n.state.err = &net.DNSError{Name: host, Err: ctx.Err().Error(), UnwrapErr: ctx.Err(), IsTimeout: true}
	}
	n.lastCandidates = tried
	if hadNoAddresses {
		n.awaitDeadline = time.Now().Add(slowFamilyWait)
	}
	return n.state.addrs, n.state.err
}

// AwaitLate waits for the queries that were still pending when Lookup returned, and returns all addresses. A resolver may never answer for
// one family. To avoid waiting again and again, the deadline is slowFamilyWait after the last lookup that began without addresses.
func (n *Name) AwaitLate(ctx context.Context) []netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	ctx, cancel := context.WithDeadline(ctx, n.awaitDeadline)
	defer cancel()
	pending := slices.Collect(maps.Values(n.pending))
	for _, q := range pending {
		n.await(ctx, func() bool { return q.ended })
	}
	return n.state.addrs
}

// ExpectsLate reports whether [Name.AwaitLate] would wait.
func (n *Name) ExpectsLate() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.pending) > 0 && time.Now().Before(n.awaitDeadline)
}

// tryCandidates queries the names in order, until the host is found. n.mu is held.
func (n *Name) tryCandidates(ctx context.Context, names []string) (tried []candidate) {
	earlierQueries := maps.Clone(n.pending) // A query of an earlier lookup may end before the loop reaches its name. Keep its result.
	for _, name := range names {
		c := candidate{name: name}
		for f := range numFamilies {
			key := question{name, f}
			if c.queries[f] = earlierQueries[key]; c.queries[f] == nil {
				c.queries[f] = n.startQuery(key)
			}
		}
		tried = append(tried, c)
		if !n.await(ctx, c.anyEnded) {
			break
		}
		n.awaitSecondFamily(ctx, c)
		// If the known addresses belong to c, wait to learn whether c still exists. The next candidate may be a different host.
		n.await(ctx, func() bool { return !n.state.awaitsConfirmation(c) })
		if slices.ContainsFunc(tried, n.state.endsSearch) {
			break
		}
	}
	return tried
}

// awaitSecondFamily waits up to familyWait for c's slower query, unless an earlier lookup has already waited for it. n.mu is held.
func (n *Name) awaitSecondFamily(ctx context.Context, c candidate) {
	ctx, cancel := context.WithTimeout(ctx, familyWait)
	defer cancel()
	n.await(ctx, func() bool { return !c.isWorthAwaiting() })
	for _, q := range c.queries {
		q.overdue = !q.ended
	}
}

// await waits until done returns true, or returns false when ctx ends. n.mu is held, but released during the wait.
func (n *Name) await(ctx context.Context, done func() bool) bool {
	for !done() {
		if ctx.Err() != nil {
			return false
		}
		progress := n.progress
		n.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		}
		n.mu.Lock()
	}
	return true
}

// startQuery runs a query in a new goroutine. n.mu is held.
func (n *Name) startQuery(key question) *query {
	q := new(query)
	n.pending[key] = q
	n.running.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, queryTimeout)
		defer cancel()
		addrs, err := n.o.Query(ctx, key.family.network(), key.name)
		if meansNoAddress(err) {
			err = nil
		}
		if late := n.finishQuery(key, unmapped(addrs), err); late && n.o.OnLate != nil {
			n.o.OnLate()
		}
	})
	return q
}

// finishQuery stores the result of a query. If no lookup is running, it also updates n.state, and reports whether it has done so.
func (n *Name) finishQuery(key question, addrs []netip.Addr, err error) (late bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.pending[key] = query{ended: true, addrs: addrs, err: err}
	delete(n.pending, key)
	close(n.progress)
	n.progress = make(chan struct{})
	if n.lastCandidates == nil || n.ctx.Err() != nil {
		return false
	}
	return n.state.update(n.lastCandidates)
}
