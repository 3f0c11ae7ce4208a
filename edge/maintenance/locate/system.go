package locate

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/mqedge/mqedge/internal/sockettable"
)

// ownAddresses returns the addresses of this host. It leaves out interfaces that are down, because kube-proxy keeps the addresses of all
// Services on such an interface.
func ownAddresses() ([]netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var unused []netip.Addr
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			addresses, _ := i.Addrs() // The interface may be gone.
			unused = append(unused, ipsOf(addresses)...)
		}
	}
	return slices.DeleteFunc(ipsOf(all), func(ip netip.Addr) bool { return slices.Contains(unused, ip) }), nil
}

func ipsOf(addresses []net.Addr) (ips []netip.Addr) {
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			ips = append(ips, prefix.Addr())
		}
	}
	return ips
}

// listeningSockets returns the addresses of the listening TCP sockets, by port. It finds none on other systems than Linux.
func listeningSockets() map[uint16][]netip.Addr {
	found := make(map[uint16][]netip.Addr)
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if table, err := os.Open(path); err == nil {
			addListening(found, table)
			table.Close()
		}
	}
	return found
}

// addListening reads the beginning of a table of sockets. Linux lists the listening ones first, and a million connections may follow.
func addListening(found map[uint16][]netip.Addr, table io.Reader) {
	for row := range sockettable.Rows(table) {
		local, err := row.Local.Parse()
		if err != nil || row.State != sockettable.Listen {
			return
		}
		found[local.Port()] = append(found[local.Port()], local.Addr())
	}
}
