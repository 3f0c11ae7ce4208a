package socketuser

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// This file requests one socket with sock_diag(7). SocketGet of github.com/vishvananda/netlink requests a dump instead, for which the
// kernel visits every socket of the host.

// socketID is struct inet_diag_sockid. Ports and addresses are in network byte order.
type socketID struct {
	SourcePort, DestinationPort [2]byte
	Source, Destination         [16]byte
	Interface                   uint32
	Cookie                      uint64
}

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte // Extensions and padding.
	_                uint32  // The states, which only filter a dump.
	ID               socketID
}

// socketInfo is struct inet_diag_msg.
type socketInfo struct {
	_, State   uint8
	_          [2]byte // A timer and the retransmissions.
	_          socketID
	_          [3]uint32 // The timer's expiry and the lengths of the queues.
	UID, Inode uint32
}

// isOpenConnection reports whether a process holds the socket, and has at most shut down its sending side. Otherwise UID says nothing about
// the peer. The kernel reports root for a socket that was closed. If no connection matches, it reports a listener on the source port.
func (s socketInfo) isOpenConnection() bool {
	connected := s.State == unix.BPF_TCP_ESTABLISHED || s.State == unix.BPF_TCP_FIN_WAIT1 || s.State == unix.BPF_TCP_FIN_WAIT2
	return connected && s.Inode != 0
}

// find returns the TCP socket with these addresses, or [unix.ENOENT].
func find(source, destination netip.AddrPort) (socketInfo, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return socketInfo{}, os.NewSyscallError("sock_diag", err)
	}
	defer unix.Close(fd)
	kernel := &unix.SockaddrNetlink{Family: unix.AF_NETLINK}
	if err := unix.Connect(fd, kernel); err != nil { // No process can send a message to a connected socket.
		return socketInfo{}, os.NewSyscallError("sock_diag", err)
	}
	if _, err := unix.Write(fd, encodeRequest(source, destination)); err != nil {
		return socketInfo{}, os.NewSyscallError("sock_diag", err)
	}
	response := make([]byte, 1024)
	n, _, err := unix.Recvfrom(fd, response, unix.MSG_DONTWAIT) // The kernel has responded during the write.
	if err != nil {
		return socketInfo{}, os.NewSyscallError("sock_diag", err)
	}
	socket, err := decodeResponse(response[:n])
	return socket, os.NewSyscallError("sock_diag", err)
}

// encodeRequest treats IPv4-mapped addresses as IPv4, like the kernel's table of connections.
func encodeRequest(source, destination netip.AddrPort) []byte {
	const anyCookie = math.MaxUint64 // INET_DIAG_NOCOOKIE
	r := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP}
	r.Header = unix.NlMsghdr{Len: uint32(binary.Size(r)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if source.Addr().Unmap().Is4() {
		r.Family = unix.AF_INET
	}
	r.ID = socketID{Interface: interfaceIndex(source.Addr().Zone()), Cookie: anyCookie}
	binary.BigEndian.PutUint16(r.ID.SourcePort[:], source.Port())
	binary.BigEndian.PutUint16(r.ID.DestinationPort[:], destination.Port())
	copy(r.ID.Source[:], source.Addr().Unmap().AsSlice())
	copy(r.ID.Destination[:], destination.Addr().Unmap().AsSlice())
	message, _ := binary.Append(nil, binary.NativeEndian, r) // It fails only for types without a fixed size.
	return message
}

// interfaceIndex returns the interface to which a socket with a link-local address is bound, or 0 for other addresses.
func interfaceIndex(zone string) uint32 {
	if zone == "" {
		return 0
	}
	if i, err := net.InterfaceByName(zone); err == nil {
		return uint32(i.Index)
	}
	index, _ := strconv.ParseUint(zone, 10, 32)
	return uint32(index)
}

func decodeResponse(message []byte) (socket socketInfo, err error) {
	var header unix.NlMsghdr
	n, err := binary.Decode(message, binary.NativeEndian, &header)
	if err != nil {
		return socket, err
	}
	switch header.Type {
	case unix.SOCK_DIAG_BY_FAMILY:
		_, err = binary.Decode(message[n:], binary.NativeEndian, &socket)
		return socket, err
	case unix.NLMSG_ERROR:
		var negatedErrno int32
		if _, err := binary.Decode(message[n:], binary.NativeEndian, &negatedErrno); err != nil {
			return socket, err
		}
		return socket, unix.Errno(-negatedErrno)
	}
	return socket, fmt.Errorf("a response of type %d: %w", header.Type, errors.ErrUnsupported)
}
