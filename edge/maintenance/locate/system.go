package locate

import (
	"io"
	"net/netip"
	"os"

	"github.com/mqedge/mqedge/internal/sockettable"
)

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
