package demo

import (
	"fmt"
	"net/netip"

	"github.com/mqedge/mqedge/internal/heldport"
)

// serverPorts are the ports of servers that the demo kills and revives. On Linux, no other socket gets them meanwhile.
type serverPorts []heldport.Port

// holdPorts holds a port for each of count servers. If possible, each has an IP address of its own, from 127.0.0.firstOctet on.
func holdPorts(firstOctet, count int) (serverPorts, error) {
	var ports serverPorts
	for i := range count {
		ip := netip.MustParseAddr(loopback(fmt.Sprintf("127.0.0.%d", firstOctet+i)))
		p, err := heldport.Hold(netip.AddrPortFrom(ip, 0))
		if err != nil {
			ports.release()
			return nil, err
		}
		ports = append(ports, p)
	}
	return ports, nil
}

func (s serverPorts) addr(i int) string { return s[i].Addr.String() }

func (s serverPorts) release() {
	for _, p := range s {
		p.Release()
	}
}
