package probe

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
)

// ErrSpared means that a [Gate] has skipped a login, because an earlier login at the same host has failed. Test for it with errors.Is.
var ErrSpared = errors.New("no further login is tried at this host")

// Gate limits probes to one failed login for each host, because a broker or fail2ban may ban our address after a few failures. It
// serialises the logins at a host, and allows none after a failure. Hosts are identified by IP address, not by name.
//
// The zero value is ready to use, and nil lets everything through. It is safe for concurrent use.
type Gate struct {
	mu    sync.Mutex
	hosts map[netip.Addr]*hostGate
}

type hostGate struct {
	lock    chan struct{} // A mutex that can be awaited with a context. It is held during a login, and guards failure.
	failure error
}

// enter waits until c may log in. Unless enter fails, the caller must call leave afterwards, with the error of its login or with nil.
func (g *Gate) enter(c *conn) (leave func(failure error), err error) {
	if g == nil {
		return func(error) {}, nil
	}
	host := g.host(c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap())
	select {
	case host.lock <- struct{}{}:
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
	if failure := host.failure; failure != nil {
		<-host.lock
		// The failure is not wrapped, because it says nothing about the state of this connection.
		return nil, fmt.Errorf("%w after one has failed (%s)", ErrSpared, failure.Error())
	}
	return func(failure error) {
		host.failure = failure
		<-host.lock
	}, nil
}

func (g *Gate) host(ip netip.Addr) *hostGate {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hosts == nil {
		g.hosts = make(map[netip.Addr]*hostGate)
	}
	if g.hosts[ip] == nil {
		g.hosts[ip] = &hostGate{lock: make(chan struct{}, 1)}
	}
	return g.hosts[ip]
}
