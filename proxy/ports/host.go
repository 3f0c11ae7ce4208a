package ports

import (
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/mqedge/mqedge/internal/portset"
)

// defaultPorts is the size of Linux's default range, 32768 to 60999.
const defaultPorts = 60999 - 32768 + 1

// Available returns how many ports this host has for connections from one address to one endpoint. If that cannot be
// read, it returns Linux's default.
func Available() int {
	bounds, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return defaultPorts
	}
	reserved, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_reserved_ports")
	if err != nil {
		reserved = nil // older than Linux 2.6.35
	}
	return countPorts(string(bounds), string(reserved))
}

// countPorts counts the ports in bounds, such as "32768 60999", that are not in reserved, such as "8080,9100-9110".
func countPorts(bounds, reserved string) int {
	r, ok := portset.ParseRange(bounds)
	if !ok {
		return defaultPorts
	}
	return r.Free(portset.Parse(reserved))
}

// Check returns an error if this host does not have the address, so that no connection can come from it.
func Check(a netip.Addr) error {
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 0)))
	if err != nil {
		return fmt.Errorf("%s: this host has no such address: see `ip address` (%w)", a, err)
	}
	return c.Close()
}
