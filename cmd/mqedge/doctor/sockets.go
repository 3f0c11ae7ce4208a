package doctor

import (
	"io"
	"strconv"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/internal/sockettable"
)

// parseSockets parses /proc/net/tcp or tcp6 and calls found for each socket that has an owner. Invalid lines are ignored.
func parseSockets(r io.Reader, found func(Socket)) {
	for row := range sockettable.Rows(r) {
		if row.State == sockettable.TimeWait {
			continue
		}
		local, localErr := row.Local.Parse()
		inode, inodeErr := strconv.ParseUint(row.Inode, 10, 64)
		if localErr == nil && inodeErr == nil {
			found(Socket{Local: local, Listen: row.State == sockettable.Listen, Inode: inode})
		}
	}
}

// readTimeWait returns the number of closed connections that still occupy a port, or 0 if it is not known.
func readTimeWait(proc procfs.FS) int {
	stat, err := proc.NetSockstat()
	if err != nil {
		return 0
	}
	for _, p := range stat.Protocols {
		if p.Protocol == "TCP" && p.TW != nil {
			return *p.TW
		}
	}
	return 0
}
