package doctor

import (
	"errors"
	"net/netip"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/internal/freebind"
)

// tryBinds binds each address for a moment. It does not listen, so that no client can connect.
func (h *Host) tryBinds(n needs) {
	h.Binds = make(map[string]error)
	for _, b := range n.binds {
		if b.host.IsValid() {
			h.Binds[b.address] = tryBind(b)
		}
	}
}

// tryContainerIPv4Binds binds a container's IPv4 port if another program listens on [::] with that port. The result shows whether that
// socket is dual-stack, and so blocks the container, or IPv6-only.
func (h *Host) tryContainerIPv4Binds() {
	for _, c := range h.hostPortContainers() {
		for _, p := range c.Ports {
			isOtherIPv6Listener := func(s Socket) bool {
				return s.Listen && s.Container != c.Name && s.Local == netip.AddrPortFrom(netip.IPv6Unspecified(), p.At.Port())
			}
			if p.At.Addr().Is4() && slices.ContainsFunc(h.Sockets, isOtherIPv6Listener) {
				h.Binds[p.At.String()] = tryBind(newBind("", p.At.String()))
			}
		}
	}
}

func tryBind(b bind) error {
	family, sockaddr := syscall.AF_INET6, syscall.Sockaddr(&syscall.SockaddrInet6{Port: b.port, Addr: b.host.As16()})
	if b.host.Is4() {
		family, sockaddr = syscall.AF_INET, &syscall.SockaddrInet4{Port: b.port, Addr: b.host.As4()}
	}
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM, 0)
	if errors.Is(err, syscall.EAFNOSUPPORT) && b.host.IsUnspecified() && b.address[0] == ':' {
		return tryBind(newBind(b.key, "0.0.0.0"+b.address)) // Without IPv6, ":port" means IPv4 only.
	}
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil { // mqedge's listeners set it too.
		return err
	}
	if b.freebind {
		if err := freebind.Set(fd); err != nil {
			return err
		}
	}
	if family == syscall.AF_INET6 {
		v6Only := 1
		if b.host.IsUnspecified() {
			v6Only = 0
		}
		if err := syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY, v6Only); err != nil {
			return err
		}
	}
	return syscall.Bind(fd, sockaddr)
}
