package pebble

import (
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/mqedge/mqedge/internal/test/must"
)

// dnsServer is the DNS server through which Pebble resolves the names that it validates. It uses TCP, as Pebble requires, and answers every
// A query with the next of the addresses, round robin.
type dnsServer struct {
	net.Listener
	addresses []string
	next      atomic.Uint64
}

func startDNSServer(t testing.TB, addresses []string) *dnsServer {
	n := &dnsServer{Listener: must.Value(net.Listen("tcp", "127.0.0.1:0"))(t), addresses: addresses}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := n.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				n.respond(conn)
			})
		}
	})
	t.Cleanup(func() {
		n.Close()
		serving.Wait()
	})
	return n
}

// respond answers one query, which has a 2-byte length prefix (RFC 1035 section 4.2.2).
func (n *dnsServer) respond(conn net.Conn) {
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return
	}
	packet := make([]byte, binary.BigEndian.Uint16(size[:]))
	var m dnsmessage.Message
	if _, err := io.ReadFull(conn, packet); err != nil || m.Unpack(packet) != nil || len(m.Questions) != 1 {
		return
	}
	q := m.Questions[0]
	reply := dnsmessage.Message{ID: m.ID, Response: true, RecursionAvailable: true, Questions: m.Questions}
	if q.Type == dnsmessage.TypeA && len(n.addresses) > 0 {
		addr := netip.MustParseAddr(n.addresses[n.next.Add(1)%uint64(len(n.addresses))])
		reply.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class}, Body: &dnsmessage.AResource{A: addr.As4()},
		}}
	}
	if out, err := reply.Pack(); err == nil {
		conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...)) // An error only means that Pebble is gone.
	}
}
