package balancer

import (
	"log/slog"
	"net/netip"
	"strings"
)

// Name returns the endpoint's name, or "" if it has none. It stays valid after Done.
func (l *Lease) Name() string {
	if l.node == nil {
		return ""
	}
	return l.node.nameOrNone()
}

// Node returns the endpoint's node, or "" if it is its own. It stays valid after Done.
func (l *Lease) Node() string {
	if l.node == nil {
		return ""
	}
	return l.node.labelOrNone().node
}

// label is the latest Name and Node of an [Endpoint].
type label struct{ name, node string }

func (n *node) labelOrNone() label {
	if l := n.label.Load(); l != nil {
		return *l
	}
	return label{}
}

func (n *node) nameOrNone() string { return n.labelOrNone().name }

func (n *node) setLabel(l label) {
	if l != n.labelOrNone() {
		n.label.Store(&l)
	}
}

// NameOf returns the name of the endpoint at addr, or "" if it has none or is unknown.
func (p *Pool) NameOf(addr string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.known[addr]; n != nil {
		return n.nameOrNone()
	}
	return ""
}

// LogName returns the name of an endpoint as a value for the log. Handlers leave it out if there is none.
func LogName(name string) slog.Value {
	if name == "" {
		return slog.GroupValue()
	}
	return slog.StringValue(name)
}

// IsOnHost reports whether an address has this host, which is an IP address in any notation, or a name.
func IsOnHost(addr, host string) bool {
	own := addr
	if i := strings.LastIndexByte(addr, ':'); i >= 0 {
		own = addr[:i]
	}
	own, host = strings.Trim(own, "[]"), strings.Trim(host, "[]")
	if own == "" || strings.EqualFold(own, host) {
		return own != ""
	}
	a, err := netip.ParseAddr(own)
	b, err2 := netip.ParseAddr(host)
	return err == nil && err2 == nil && a.Unmap() == b.Unmap()
}
