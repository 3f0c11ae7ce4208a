package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

// attemptDelay is the delay after which the next address of a name is tried as well (Happy Eyeballs, RFC 8305 section 5).
const attemptDelay = 250 * time.Millisecond

// dialFunc opens one socket, in an event loop or in a goroutine.
type dialFunc func(netip.AddrPort, relay.DialOptions) (*relay.Conn, error)

// connectInLoop makes the TCP connection to addr for a client. The caller runs in the client's event loop, which must not block. If addr
// has a single, known IP address, the loop itself connects. A DNS lookup or a race between addresses runs in a goroutine instead.
func (d *Dialer) connectInLoop(client *relay.Conn, addr string, deadline time.Time) (Conn, error) {
	if to, ok := d.Names.soleAddress(addr); ok {
		c, err := d.connectAddress(client.Dial, to, deadline)
		if err == nil || !d.Names.mayHaveAlternatives(addr, err) {
			c.addr = addr
			return c, err
		}
		return d.connectOffLoop(client, deadline, func(ctx context.Context) (Conn, error) {
			return d.connectUntried(ctx, addr, []netip.AddrPort{to}, err)
		})
	}
	return d.connectOffLoop(client, deadline, func(ctx context.Context) (Conn, error) { return d.connect(ctx, addr) })
}

// connectOffLoop runs connect, which may block, in a goroutine, and moves the new connection into the client's event loop.
func (d *Dialer) connectOffLoop(client *relay.Conn, deadline time.Time, connect func(context.Context) (Conn, error)) (Conn, error) {
	var c Conn
	tcp, err := client.DialWith(func(ctx context.Context) (_ *relay.Conn, err error) {
		ctx, cancel := withDeadline(ctx, deadline)
		defer cancel()
		c, err = connect(ctx)
		return c.tcp, err
	})
	if err != nil {
		c.source.Release()
		return Conn{}, err
	}
	c.Conn, c.tcp = tcp, tcp
	return c, nil
}

// connect resolves addr, and makes the TCP connection to the first of its addresses that accepts. It blocks.
func (d *Dialer) connect(ctx context.Context, addr string) (Conn, error) {
	if d.Names == nil {
		once := *d
		once.Names = NewNames(nil)
		defer once.Names.Close()
		return once.connect(ctx, addr)
	}
	all, err := d.Names.addresses(ctx, addr, cacheTTL)
	if err != nil {
		return Conn{}, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	c, err := d.race(ctx, all)
	if err != nil {
		return d.connectUntried(ctx, addr, all, err)
	}
	c.addr = addr
	return c, err
}

// connectUntried is called after all known addresses of a name have failed. It resolves the name again, and tries the addresses that are
// new. If there are none, it returns firstErr.
func (d *Dialer) connectUntried(ctx context.Context, addr string, tried []netip.AddrPort, firstErr error) (Conn, error) {
	all := d.Names.alternatives(ctx, addr, firstErr)
	all = slices.DeleteFunc(all, func(to netip.AddrPort) bool { return slices.Contains(tried, to) })
	if len(all) == 0 || ctx.Err() != nil {
		return Conn{}, firstErr
	}
	c, err := d.race(ctx, all)
	if err != nil {
		return Conn{}, moreUseful(firstErr, err)
	}
	c.addr = addr
	return c, nil
}

// race connects to the first of the addresses that accepts. It starts each attempt attemptDelay after the previous one, or as soon as an
// attempt fails.
func (d *Dialer) race(ctx context.Context, all []netip.AddrPort) (Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dial := func(to netip.AddrPort, o relay.DialOptions) (*relay.Conn, error) { return relay.Dial(ctx, to, o) }
	if len(all) == 1 {
		return d.connectAddress(dial, all[0], time.Time{})
	}
	type result struct {
		conn Conn
		err  error
	}
	results, inFlight := make(chan result), 0
	defer func() {
		cancel()
		for ; inFlight > 0; inFlight-- {
			if late := <-results; late.err == nil {
				late.conn.Close()
			}
		}
	}()
	next := time.NewTimer(0)
	defer next.Stop()
	var bestErr error
	for len(all) > 0 || inFlight > 0 {
		select {
		case <-next.C:
			if len(all) == 0 {
				continue
			}
			to := all[0]
			all = all[1:]
			inFlight++
			next.Reset(attemptDelay)
			go func() {
				c, err := d.connectAddress(dial, to, time.Time{})
				results <- result{c, err}
			}()
		case got := <-results:
			inFlight--
			if got.err == nil {
				return got.conn, nil
			}
			bestErr = moreUseful(bestErr, got.err)
			next.Reset(0)
		}
	}
	return Conn{}, bestErr
}

// moreUseful returns the error that helps an operator more, or err if both are equally useful. previous may be nil.
func moreUseful(previous, err error) error {
	if previous != nil && usefulness(previous) > usefulness(err) {
		return previous
	}
	return err
}

// usefulness ranks an error by how much it says about the endpoint.
func usefulness(err error) int {
	switch {
	case errors.Is(err, balancer.ErrSilent): // The address may still work, and this error makes the caller return to it later.
		return 4
	case errors.Is(err, ports.ErrFamily): // The operator has chosen the other IP version.
		return 0
	case IsLocal(err): // The address could not be tried.
		return 2
	case errors.Is(err, balancer.ErrNoRoute): // The address is of no use to this host, even if the endpoint works.
		return 1
	}
	return 3 // An ordinary error, such as a refusal.
}

// connectAddress connects to one IP address. If a local source address has no free port, it tries the next source address.
func (d *Dialer) connectAddress(dial dialFunc, to netip.AddrPort, deadline time.Time) (Conn, error) {
	o := relay.DialOptions{Deadline: deadline, TCP: d.TCP, Watch: d.watch}
	for {
		var source ports.Use
		if d.Sources != nil {
			var err error
			if source, err = d.Sources.Take(to, time.Now()); err != nil {
				return Conn{}, explain(err, to)
			}
		}
		o.Source = source.Source()
		if !o.Source.IsValid() && d.avoidsLocalhost(to) {
			return connectAsRemote(dial, to, o)
		}
		tcp, err := dial(to, o)
		if err == nil {
			return Conn{Conn: tcp, tcp: tcp, source: source}, nil
		}
		otherSourceMayWork := o.Source.IsValid() && errors.Is(err, syscall.EADDRNOTAVAIL)
		if !otherSourceMayWork {
			source.Release()
			return Conn{}, explain(err, to)
		}
		source.Failed(err, time.Now()) // Take now skips this source address for a while.
	}
}
