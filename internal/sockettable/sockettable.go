// Package sockettable parses Linux's tables of TCP sockets, /proc/net/tcp and /proc/net/tcp6.
//
// A table may have a million rows, all of which package procfs would hold in memory. This package reads one row at a time, and decodes
// an address only when the caller asks for it.
package sockettable

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"iter"
	"net/netip"
	"strconv"
	"strings"
)

// Values of [Row.State], from include/net/tcp_states.h.
const (
	TimeWait = "06"
	Listen   = "0A"
)

// Row describes one socket, in the kernel's notation.
type Row struct {
	Local, Remote Address
	State         string
	Inode         string // A decimal number, as in the links in /proc/PID/fd.
}

// Address is an address in a table, such as 0100007F:1F90 for 127.0.0.1:8080.
type Address string

// Rows returns the rows of a table, without the heading and incomplete lines. A read error ends the sequence.
func Rows(table io.Reader) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		lines := bufio.NewScanner(table)
		for lines.Scan() {
			// The fields are the slot, two addresses, the state, three on queues and timers, the user, a timeout and the inode (proc(5)).
			fields := strings.Fields(lines.Text())
			isRow := len(fields) >= 10 && fields[0] != "sl"
			if isRow && !yield(Row{Local: Address(fields[1]), Remote: Address(fields[2]), State: fields[3], Inode: fields[9]}) {
				return
			}
		}
	}
}

// Parse decodes the address. It returns an IPv4-mapped address as IPv4.
func (a Address) Parse() (netip.AddrPort, error) {
	ipText, portText, _ := strings.Cut(string(a), ":")
	raw, ipErr := hex.DecodeString(ipText)
	port, portErr := strconv.ParseUint(portText, 16, 16)
	for word := raw; len(word) >= 4; word = word[4:] { // The kernel prints each 32-bit word as a number in the byte order of the host.
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	ip, validLength := netip.AddrFromSlice(raw)
	if ipErr != nil || portErr != nil || !validLength {
		return netip.AddrPort{}, fmt.Errorf("unexpected address %q in /proc/net/tcp", a)
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(port)), nil
}
