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

// errNoAddress replaces the kernel's error, such as EADDRNOTAVAIL, which an operator would mistake for a lack of ports.
var errNoAddress = errors.New("this host has no address from which to reach the endpoint; IPv6 may be turned off")

// noRoute marks an error as a [balancer.ErrNoRoute], and keeps its text.
func noRoute(err error) error { return markedError{err, balancer.ErrNoRoute} }

// explain adds a remedy to the error of a failed connect, and marks it with noRoute if this host cannot reach the address at all. The
// kernel returns EADDRNOTAVAIL both for a lack of ports and for a lack of source addresses, so explain has to tell them apart.
func explain(err error, to netip.AddrPort) error {
	noUsableSource := errors.Is(err, ports.ErrNone) // Each of the source_addresses is out of ports, or has just failed.
	kernelLacksPortOrAddress := !noUsableSource && errors.Is(err, syscall.EADDRNOTAVAIL)
	sourceIsGone := noUsableSource && isBindError(err) // The host no longer has one of those addresses.
	sourcesHaveOtherIPVersion := errors.Is(err, ports.ErrFamily)
	mayLackAddress := kernelLacksPortOrAddress || sourceIsGone || sourcesHaveOtherIPVersion
	switch {
	case errors.Is(err, syscall.EAFNOSUPPORT), mayLackAddress && lacksAddressFor(to):
		return noRoute(&net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: errNoAddress})
	case errors.Is(err, syscall.ENETUNREACH):
		return noRoute(err)
	case sourcesHaveOtherIPVersion:
		return noRoute(withRemedy(err, remedyFamily))
	case sourceIsGone:
		return noRoute(withRemedy(err, remedyAddress))
	case noUsableSource:
		return withRemedy(err, remedyMorePorts)
	case kernelLacksPortOrAddress:
		return withRemedy(err, remedySetSources)
	}
	return err
}

func isBindError(err error) bool {
	call, fromKernel := errors.AsType[*os.SyscallError](err)
	return fromKernel && call.Syscall == "bind"
}

// lacksAddressFor reports whether the kernel finds no source address for a destination. Connecting a UDP socket makes it search for one,
// but sends nothing, does not wait, and needs no TCP port. A lack of UDP ports causes a different error.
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
