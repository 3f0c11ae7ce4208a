package balancer

import (
	"log/slog"
	"net/netip"
	"strings"
)

// Name returns the endpoint's name, or "" if it has none. It stays valid after Done.
func (l *Lease) Name() string {
	if l.endpoint == nil {
		return ""
	}
	return l.endpoint.nameOrNone()
}

// Node returns the name of the endpoint's node, or "". It stays valid after Done.
func (l *Lease) Node() string {
	if l.endpoint == nil {
		return ""
	}
	return l.endpoint.labelOrNone().node
}

// label is the latest Name and Node of an [Endpoint].
type label struct{ name, node string }

func (e *endpointState) labelOrNone() label {
	if l := e.label.Load(); l != nil {
		return *l
	}
	return label{}
}

func (e *endpointState) nameOrNone() string { return e.labelOrNone().name }

func (e *endpointState) setLabel(l label) {
	if l != e.labelOrNone() {
		e.label.Store(&l)
	}
}

// NodeOf returns the node of the endpoint at addr, or "" if the endpoint has none or is unknown.
func (p *Pool) NodeOf(addr string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.known[addr]; e != nil {
		return e.labelOrNone().node
	}
	return ""
}

// LogName returns the name of an endpoint as a value for the log. An empty name becomes an empty group, which slog handlers omit.
func LogName(name string) slog.Value {
	if name == "" {
		return slog.GroupValue()
	}
	return slog.StringValue(name)
}

// IsOnHost reports whether the host part of addr is host, which may be a name or an IP address in any notation.
func IsOnHost(addr, host string) bool {
	addrHost, _, _ := strings.CutLast(addr, ":")
	addrHost = strings.Trim(addrHost, "[]")
	host = strings.Trim(host, "[]")
	if addrHost == "" {
		return false
	}
	return strings.EqualFold(addrHost, host) || isSameIP(addrHost, host)
}

// isSameIP reports whether both texts are notations of one IP address.
func isSameIP(a, b string) bool {
	ipA, errA := netip.ParseAddr(a)
	ipB, errB := netip.ParseAddr(b)
	if errA != nil || errB != nil {
		return false
	}
	return ipA.Unmap() == ipB.Unmap()
}
