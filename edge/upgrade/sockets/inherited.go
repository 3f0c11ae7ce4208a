package sockets

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// Role is what a socket is for. The values are part of the handover state.
type Role string

const (
	Listener      Role = "listener"
	Admin         Role = "admin"
	GossipStreams Role = "gossip tcp"
	GossipPackets Role = "gossip udp"
	Connections   Role = "connections" // the channel on which connections are handed over; it does not listen
	Systemd       Role = "systemd"     // from socket activation, for a listener or the admin address
)

// AdminName is the FileDescriptorName= of the admin address in a systemd socket unit. A listener called "admin" takes precedence.
const AdminName = "admin"

// Inherited is a socket that this process got from the previous process of an upgrade, or from systemd. The previous process's sockets are
// available until the first configuration has been applied. systemd's sockets stay available for reloads.
type Inherited struct {
	Role Role
	Key  string // The previous process's key for the socket, or its name in systemd.
	Addr string // Empty unless it is a listening TCP socket.
	File *os.File
}

// Held reports whether systemd also holds the socket, so that queued clients survive its close. s is nil if the socket was not inherited.
func (s *Inherited) Held() bool { return s != nil && s.Role == Systemd }

// Listen returns another listener on the socket.
func (s *Inherited) Listen() (*net.TCPListener, error) {
	l, err := net.FileListener(s.File)
	if err != nil {
		return nil, fmt.Errorf("cannot use the inherited socket %s for %s: %w", s.Addr, s.Key, err)
	}
	return l.(*net.TCPListener), nil
}

// Set has the inherited sockets. It is not safe for concurrent use.
type Set struct{ all []*Inherited }

// Add takes ownership of file.
func (s *Set) Add(r Role, key string, file *os.File) {
	one := &Inherited{Role: r, Key: key, File: file}
	s.all = append(s.all, one)
	l, err := net.FileListener(file)
	if err != nil {
		return
	}
	defer l.Close()
	if tcp, ok := l.(*net.TCPListener); ok {
		one.Addr = tcp.Addr().String()
	}
}

// All returns the sockets in the order in which they were added.
func (s *Set) All() []*Inherited { return s.all }

// Save passes the sockets on to the next process, including those of systemd that the configuration does not use.
func (s *Set) Save(h *handover.State) error {
	for _, one := range s.all {
		h.ShareSocket(handover.Socket{Role: string(one.Role), Key: one.Key, File: one.File})
	}
	return nil
}

// Pass adds a copy of a socket to the state for the next process.
func Pass(h *handover.State, r Role, key string, socket syscall.Conn) error {
	f, err := upgrade.Duplicate(socket)
	if err == nil {
		h.AddSocket(handover.Socket{Role: string(r), Key: key, File: f})
	}
	return err
}

// Find returns the inherited socket for addr, or nil. listenerName may also be [AdminName]. Find skips the sockets inUse, and prefers:
//
//  1. the previous process's socket with this role, and this key or address
//  2. a systemd socket with this address
//  3. a systemd socket named listenerName, if possible with the same port
func (s *Set) Find(r Role, listenerName, key, addr string, inUse []*Inherited) *Inherited {
	for _, matches := range []func(*Inherited) bool{
		func(s *Inherited) bool { return s.Role == r && (s.Key == key || s.Addr == addr) },
		func(s *Inherited) bool { return s.Role == Systemd && sameAddress(s.Addr, addr) },
		func(s *Inherited) bool { return s.Role == Systemd && s.Key == listenerName && samePort(s.Addr, addr) },
		func(s *Inherited) bool { return s.Role == Systemd && s.Key == listenerName },
	} {
		i := slices.IndexFunc(s.all, func(s *Inherited) bool { return s.Addr != "" && !slices.Contains(inUse, s) && matches(s) })
		if i >= 0 {
			return s.all[i]
		}
	}
	return nil
}

// File returns the file with this role and key, such as gossip's UDP socket, or nil.
func (s *Set) File(r Role, key string) *os.File {
	for _, one := range s.all {
		if one.Role == r && one.Key == key {
			return one.File
		}
	}
	return nil
}

// Release closes the sockets that systemd does not hold.
func (s *Set) Release() {
	s.all = slices.DeleteFunc(s.all, func(one *Inherited) bool {
		if one.Role == Systemd {
			return false
		}
		one.File.Close()
		return true
	})
}

// Settle is called after a configuration has been applied. It calls [Set.Release], which is safe for used sockets, because their users have
// duplicates. It warns about unused systemd sockets, whose clients would never get a response.
func (s *Set) Settle(used []*Inherited, log *slog.Logger) {
	for _, one := range s.all {
		if one.Role == Listener && !slices.Contains(used, one) {
			log.Info("no longer listening on an address that the previous process used", "address", one.Addr)
		}
	}
	s.Release()
	for _, one := range s.all {
		switch {
		case slices.Contains(used, one):
		case one.Addr == "":
			log.Warn("a socket that systemd passed cannot be used: only TCP sockets (ListenStream=ADDRESS:PORT) are supported", "name", one.Key)
		default:
			log.Warn("a socket that systemd passed is not used, so its clients get no response: set FileDescriptorName= in the socket unit to a listener's name, bind a listener to its address, or remove it from the unit",
				"name", one.Key, "address", one.Addr)
		}
	}
}

func sameAddress(a, b string) bool {
	x, err := netip.ParseAddrPort(a)
	y, err2 := netip.ParseAddrPort(b)
	return a == b || err == nil && err2 == nil && x == y
}

func samePort(a, b string) bool {
	_, x, err := net.SplitHostPort(a)
	_, y, err2 := net.SplitHostPort(b)
	return err == nil && err2 == nil && x == y
}
