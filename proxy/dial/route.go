package dial

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/ports"
)

// errNoAddress replaces the kernel's error, which would read like a lack of ports.
var errNoAddress = errors.New("this host has no address from which to reach the endpoint; IPv6 may be turned off")

// noRoute marks an error as a [balancer.ErrNoRoute], and keeps its text.
func noRoute(err error) error { return markedError{err, balancer.ErrNoRoute} }

// explain returns the error to report after the connection to an address has failed with err. It tells a lack of ports from a lack of
// addresses, for both of which the kernel says EADDRNOTAVAIL.
func explain(err error, to netip.AddrPort) error {
	withSources := errors.Is(err, ports.ErrNone)
	noPortOrAddress := !withSources && errors.Is(err, syscall.EADDRNOTAVAIL)
	sourceIsGone := withSources && isBindError(err)
	noSourceFits := errors.Is(err, ports.ErrFamily)
	mayLackAddress := noPortOrAddress || sourceIsGone || noSourceFits
	switch {
	case errors.Is(err, syscall.EAFNOSUPPORT), mayLackAddress && lacksAddressFor(to):
		return noRoute(&net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: errNoAddress})
	case errors.Is(err, syscall.ENETUNREACH):
		return noRoute(err)
	case noSourceFits:
		return noRoute(withRemedy(err, remedyFamily))
	case sourceIsGone:
		return noRoute(withRemedy(err, remedyAddress))
	case withSources:
		return withRemedy(err, remedyPorts)
	case noPortOrAddress:
		return withRemedy(err, remedyNoSource)
	}
	return err
}

func isBindError(err error) bool {
	call, fromKernel := errors.AsType[*os.SyscallError](err)
	return fromKernel && call.Syscall == "bind"
}

// lacksAddressFor reports whether the kernel finds no source address for a destination. Connecting a UDP socket makes it search for one,
// but sends nothing, does not wait, and needs no TCP port. Without a UDP port it fails with another error.
func lacksAddressFor(to netip.AddrPort) bool {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err == nil {
		c.Close()
	}
	return isAny(err, syscall.EADDRNOTAVAIL, syscall.ENETUNREACH)
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
