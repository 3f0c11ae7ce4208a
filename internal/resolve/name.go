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
	// familyWait is how long a lookup waits for the second family after the first.
	familyWait = 100 * time.Millisecond
	// lateWait is how long after the first addresses of a name [Name.AwaitLate] waits for the others.
	lateWait = 2 * time.Second
	// queryTimeout limits one query. It leaves time for the third server of resolv.conf.
	queryTimeout = 15 * time.Second
)

// QueryFunc looks up one address family, as [net.Resolver.LookupNetIP] does.
type QueryFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Options are the settings of a [Name]. All are optional.
type Options struct {
	Query  QueryFunc    // The default is the system's resolver.
	Known  []netip.Addr // The addresses from before a reload or an upgrade.
	OnLate func()       // It is called when a query ends after its lookup, so that [Name.Current] may have changed.
}

// Name is a host name with its last known addresses. Only one Lookup or Close may run at a time; the other methods may be called at any time.
type Name struct {
	o      Options
	search func(host string) (fixed []netip.Addr, names []string)

	ctx     context.Context // Close cancels it.
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	answer    answer
	open      map[question]*query // A question is not repeated while it is open, which bounds sockets and goroutines.
	progress  chan struct{}       // It is closed and replaced whenever a query ends.
	latest    []candidate         // Those of the last lookup. It is nil during a lookup.
	lateUntil time.Time
}

// New returns a name that has to be closed. The host may also be an IP address.
func New(host string, o Options) *Name {
	if o.Query == nil {
		o.Query = net.DefaultResolver.LookupNetIP
	}
	n := &Name{
		o: o, search: searchSystem, answer: answer{host: host, addrs: unmapped(o.Known)},
		open: make(map[question]*query), progress: make(chan struct{}),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Close cancels the open queries, and returns when they have ended.
func (n *Name) Close() {
	n.cancel()
	n.running.Wait()
}

// Current returns the addresses in the order in which to try them. Do not change the slice. An error says why there are none, or why some
// may be out of date. The failure of a family that had no addresses is no error as long as the other has some.
func (n *Name) Current() ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.answer.addrs, n.answer.err
}

// Lookup queries both families and returns the same as [Name.Current]. When one family has addresses, it waits only briefly for the other.
// Open queries continue after it has returned, and their results still count.
func (n *Name) Lookup(ctx context.Context) ([]netip.Addr, error) {
	host := n.answer.host
	fixed, names := n.search(host)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.latest = nil
	if len(fixed) > 0 {
		n.answer.addrs, n.answer.err = fixed, nil
		return fixed, nil
	}
	isFirst := len(n.answer.addrs) == 0
	tried := n.try(ctx, names)
	if !n.await(ctx, func() bool { return n.answer.update(tried) }) {
		n.answer.err = &net.DNSError{Name: host, Err: ctx.Err().Error(), UnwrapErr: ctx.Err(), IsTimeout: true}
	}
	n.latest = tried
	if isFirst {
		n.lateUntil = time.Now().Add(lateWait)
	}
	return n.answer.addrs, n.answer.err
}

// AwaitLate is for callers to whom the first addresses of a name are not enough. It waits a while for the slower family, and returns all
// addresses. It does not wait if the name has been known for longer, so a family that is never answered costs time only once.
func (n *Name) AwaitLate(ctx context.Context) []netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	ctx, cancel := context.WithDeadline(ctx, n.lateUntil)
	defer cancel()
	open := slices.Collect(maps.Values(n.open))
	for _, q := range open {
		n.await(ctx, func() bool { return q.ended })
	}
	return n.answer.addrs
}

// ExpectsLate reports whether [Name.AwaitLate] would wait.
func (n *Name) ExpectsLate() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.open) > 0 && time.Now().Before(n.lateUntil)
}

// try queries one name after the other until the host is found. It needs n.mu.
func (n *Name) try(ctx context.Context, names []string) (tried []candidate) {
	inherited := maps.Clone(n.open) // These may end before it is their turn, and their results must not be lost.
	for _, name := range names {
		c := candidate{name: name}
		for f := range families {
			key := question{name, f}
			if c.queries[f] = inherited[key]; c.queries[f] == nil {
				c.queries[f] = n.start(key)
			}
		}
		tried = append(tried, c)
		if !n.await(ctx, c.hasResult) {
			break
		}
		n.awaitSecond(ctx, c)
		n.await(ctx, func() bool { return !n.answer.mayBeGone(c) })
		if slices.ContainsFunc(tried, n.answer.endsSearch) {
			break
		}
	}
	return tried
}

// awaitSecond waits briefly for the second family, but only once for the same query. It needs n.mu.
func (n *Name) awaitSecond(ctx context.Context, c candidate) {
	ctx, cancel := context.WithTimeout(ctx, familyWait)
	defer cancel()
	n.await(ctx, func() bool { return !c.isAwaited() })
	for _, q := range c.queries {
		q.overdue = !q.ended
	}
}

// await waits until done returns true, or returns false when ctx ends. It needs n.mu, and releases it while it waits.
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

// start begins a query. It needs n.mu.
func (n *Name) start(key question) *query {
	q := new(query)
	n.open[key] = q
	n.running.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, queryTimeout)
		defer cancel()
		addrs, err := n.o.Query(ctx, key.family.network(), key.name)
		if meansNoAddress(err) {
			err = nil
		}
		if late := n.finish(key, unmapped(addrs), err); late && n.o.OnLate != nil {
			n.o.OnLate()
		}
	})
	return q
}

// finish stores the result of a query. It reports whether it has also updated the answer, because no lookup is there to do so.
func (n *Name) finish(key question, addrs []netip.Addr, err error) (late bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	*n.open[key] = query{ended: true, addrs: addrs, err: err}
	delete(n.open, key)
	close(n.progress)
	n.progress = make(chan struct{})
	if n.latest == nil || n.ctx.Err() != nil {
		return false
	}
	return n.answer.update(n.latest)
}
