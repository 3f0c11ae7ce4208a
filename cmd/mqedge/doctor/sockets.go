package doctor

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// States of sockets from include/net/tcp_states.h.
const (
	stateTimeWait = "06"
	stateListen   = "0A"
)

// parseSockets parses /proc/net/tcp or tcp6 and calls found for each socket that has an owner. Invalid lines are ignored.
// Package procfs would hold the whole table in memory, which may have a million lines.
func parseSockets(r io.Reader, found func(Socket)) {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if s, ok := parseSocket(lines.Text()); ok {
			found(s)
		}
	}
}

// parseSocket parses a line: number, local address, remote address, state, four fields on queues and timers, user, timeout, inode (proc(5)).
func parseSocket(line string) (Socket, bool) {
	fields := strings.Fields(line)
	if len(fields) < 10 || fields[3] == stateTimeWait {
		return Socket{}, false
	}
	local, err := parseHexAddress(fields[1])
	if err != nil {
		return Socket{}, false
	}
	inode, err := strconv.ParseUint(fields[9], 10, 64)
	if err != nil {
		return Socket{}, false
	}
	return Socket{Local: local, Listen: fields[3] == stateListen, Inode: inode}, true
}

// parseHexAddress parses 0100007F:1F90. The address consists of 32-bit words in the byte order of this host.
func parseHexAddress(text string) (netip.AddrPort, error) {
	host, portText, _ := strings.Cut(text, ":")
	port, err := strconv.ParseUint(portText, 16, 16)
	if err != nil {
		return netip.AddrPort{}, err
	}
	raw, err := hex.DecodeString(host)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if len(raw) != 4 && len(raw) != 16 {
		return netip.AddrPort{}, fmt.Errorf("%q is not an IP address", host)
	}
	for i := 0; i < len(raw); i += 4 {
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	addr, _ := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port)), nil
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
