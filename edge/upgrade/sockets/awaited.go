package sockets

import (
	"errors"
	"net"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
)

// Awaited is a configured address on which another process still listens. It is part of the handover state.
type Awaited struct {
	Role Role   `json:"role"`
	Key  string `json:"-"` // The configuration key, such as "listeners.mqtt.bind".
	Addr string `json:"address"`

	Freebind bool `json:"-"` // The host need not have the address.
}

func (a Awaited) listen() (*net.TCPListener, error) {
	if a.Freebind {
		return proxy.ListenFreebind(a.Addr)
	}
	return proxy.Listen(a.Addr)
}

// Awaits reports whether the address is in the list; "" matches any address of the role.
func Awaits(list []Awaited, r Role, addr string) bool {
	return slices.ContainsFunc(list, func(a Awaited) bool { return a.Role == r && (addr == "" || a.Addr == addr) })
}

// Free reports whether no process has the address. Errors other than EADDRINUSE count as free, so that the real open reports them.
func (a Awaited) Free() bool {
	l, err := a.listen()
	if err != nil {
		return !errors.Is(err, syscall.EADDRINUSE)
	}
	defer l.Close()
	if a.Role != GossipStreams {
		return true
	}
	p, err := net.ListenPacket("udp", a.Addr)
	if err != nil {
		return !errors.Is(err, syscall.EADDRINUSE)
	}
	p.Close()
	return true
}

// Claim adds the socket of an address to the set if the address is free, so that its clients queue until they are served. Gossip opens its
// own sockets, so for gossip Claim only tests the address.
func (s *Set) Claim(a Awaited) bool {
	if a.Role == GossipStreams {
		return a.Free()
	}
	l, err := a.listen()
	if err != nil {
		return false
	}
	defer l.Close()
	f, err := upgrade.Duplicate(l)
	if err != nil {
		return false
	}
	s.Add(a.Role, a.Addr, f)
	return true
}
