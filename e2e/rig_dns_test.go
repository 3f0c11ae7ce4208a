package e2e

import (
	"net"
	"net/netip"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/mqedge/mqedge/internal/test/must"
)

// nameServer answers each query with the same addresses.
type nameServer struct {
	net.PacketConn
	mu        sync.Mutex
	addresses []netip.Addr
}

func startNameServer(t testing.TB) *nameServer {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	must.Succeed(t, err)
	return serveNames(t, conn)
}

// serveNames answers the queries on a socket, and closes it at the end of the test.
func serveNames(t testing.TB, conn net.PacketConn) *nameServer {
	s := &nameServer{PacketConn: conn}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.serve()
	}()
	t.Cleanup(func() {
		conn.Close()
		<-ended
	})
	return s
}

func (s *nameServer) set(addresses ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addresses = nil
	for _, a := range addresses {
		s.addresses = append(s.addresses, netip.MustParseAddr(a))
	}
}

func (s *nameServer) serve() {
	packet := make([]byte, 1500)
	for {
		n, from, err := s.ReadFrom(packet)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		answer := dnsmessage.Message{ID: m.ID, Response: true, RecursionAvailable: true, Questions: m.Questions}
		q := m.Questions[0]
		s.mu.Lock()
		for _, a := range s.addresses {
			if q.Type == dnsmessage.TypeA {
				answer.Answers = append(answer.Answers, dnsmessage.Resource{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class}, Body: &dnsmessage.AResource{A: a.As4()},
				})
			}
		}
		s.mu.Unlock()
		if out, err := answer.Pack(); err == nil {
			s.WriteTo(out, from)
		}
	}
}
