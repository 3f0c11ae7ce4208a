package e2e

import (
	"encoding/binary"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// badLink carries TCP between a host with clients and a host with servers, delays it, and loses the segments that a rule selects. It
// copies packets between two TUN devices, because many kernels lack netem, and netem cannot lose a particular segment. Neither host is
// told about a loss, so their kernels retransmit and give up as they would on a real network.
type badLink struct {
	delay time.Duration // in each direction

	mu      sync.Mutex
	loses   lossRule
	clients map[netip.Addr]linkHistory
}

// linkEnd describes the interface of a link on one host.
type linkEnd struct {
	host    *host
	name    string
	address string // in a network with a prefix of 24 bits
}

// linkHistory is what a link has seen of one client address.
type linkHistory struct {
	ports     []uint16  // The client's port of each connection that it has tried to open.
	firstData time.Time // When the client first sent data.
	answered  bool      // Whether a server has sent data to the client.
	lost      int       // The number of lost segments with data, in both directions.
}

// tcpSegment is what a link needs to know about a packet.
type tcpSegment struct {
	client     netip.AddrPort
	server     netip.Addr
	fromClient bool
	syn        bool
	hasData    bool
}

// lossRule reports whether a link loses a segment. The history includes that segment.
type lossRule func(tcpSegment, linkHistory) bool

func loseNothing(tcpSegment, linkHistory) bool { return false }

func loseEverything(tcpSegment, linkHistory) bool { return true }

// delayedPacket is a packet on its way through a link.
type delayedPacket struct {
	data []byte
	due  time.Time
}

// needTUN ends a test unless it may open TUN devices, which many containers do not permit.
func needTUN(t testing.TB) {
	t.Helper()
	testneed.Feature(t, "tun", func() error {
		file, err := os.OpenFile(tunDevice, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		return file.Close()
	})
}

// startBadLink connects two hosts until the end of the test. The link loses nothing until it gets another rule.
func startBadLink(t testing.TB, clients, servers linkEnd, roundTrip time.Duration) *badLink {
	t.Helper()
	l := &badLink{delay: roundTrip / 2, loses: loseNothing, clients: make(map[netip.Addr]linkHistory)}
	var running sync.WaitGroup
	t.Cleanup(running.Wait) // It runs after the cleanups that close the devices.
	clientTUN := clients.open(t)
	serverTUN := servers.open(t)

	const capacity = 4096 // This is far more than a few devices have in flight.
	toServers := make(chan delayedPacket, capacity)
	toClients := make(chan delayedPacket, capacity)
	running.Go(func() { l.read(clientTUN, toServers, true) })
	running.Go(func() { l.read(serverTUN, toClients, false) })
	running.Go(func() { writeWhenDue(serverTUN, toServers) })
	running.Go(func() { writeWhenDue(clientTUN, toClients) })
	return l
}

// open creates the interface. It exists until the end of the test.
func (e linkEnd) open(t testing.TB) *os.File {
	t.Helper()
	var tun *os.File
	must.Succeed(t, e.host.do(func() (err error) {
		tun, err = openTUN(e.name)
		return err
	}))
	t.Cleanup(func() { tun.Close() })
	e.addAddress(e.address)
	e.host.of.ip("-n", e.host.namespace, "link", "set", e.name, "up")
	return tun
}

func (e linkEnd) addAddress(address string) {
	e.host.of.t.Helper()
	e.host.of.ip("-n", e.host.namespace, "address", "add", address+"/24", "dev", e.name)
}

// setRule decides about all segments from now on.
func (l *badLink) setRule(loses lossRule) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loses = loses
}

func (l *badLink) history(client netip.Addr) linkHistory {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.clients[client]
}

// read queues the packets of one direction that are not lost. It closes the queue when the device has been closed.
func (l *badLink) read(tun *os.File, queue chan<- delayedPacket, fromClient bool) {
	defer close(queue)
	buffer := make([]byte, 1<<16)
	for {
		n, err := tun.Read(buffer)
		if err != nil {
			return
		}
		segment, isTCP := decodeSegment(buffer[:n], fromClient)
		if isTCP && l.passes(segment) {
			queue <- delayedPacket{data: slices.Clone(buffer[:n]), due: time.Now().Add(l.delay)}
		}
	}
}

// passes adds a segment to the history of its client, and applies the rule to it.
func (l *badLink) passes(s tcpSegment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.clients[s.client.Addr()]
	switch {
	case s.syn && !slices.Contains(h.ports, s.client.Port()):
		h.ports = append(h.ports, s.client.Port())
	case s.hasData && !s.fromClient:
		h.answered = true
	case s.hasData && h.firstData.IsZero():
		h.firstData = time.Now()
	}
	lost := l.loses(s, h)
	if lost && s.hasData {
		h.lost++
	}
	l.clients[s.client.Addr()] = h
	return !lost
}

func writeWhenDue(tun *os.File, queue <-chan delayedPacket) {
	for p := range queue {
		time.Sleep(time.Until(p.due))
		tun.Write(p.data) // It fails only at the end of the test, when the device has been closed.
	}
}

// decodeSegment reads the headers of IPv4 (RFC 791 section 3.1) and TCP (RFC 9293 section 3.1). The packet comes from the kernel, so its
// lengths need no checks.
func decodeSegment(packet []byte, fromClient bool) (s tcpSegment, isTCP bool) {
	version := packet[0] >> 4
	if version != 4 || packet[9] != unix.IPPROTO_TCP {
		return s, false
	}
	ipHeaderSize := 4 * int(packet[0]&0x0f)
	tcp := packet[ipHeaderSize:]
	tcpHeaderSize := 4 * int(tcp[12]>>4)
	address, port, server := packet[16:20], tcp[2:4], packet[12:16]
	if fromClient {
		address, port, server = packet[12:16], tcp[0:2], packet[16:20]
	}
	const synFlag = 0x02
	return tcpSegment{
		client:     netip.AddrPortFrom(netip.AddrFrom4([4]byte(address)), binary.BigEndian.Uint16(port)),
		server:     netip.AddrFrom4([4]byte(server)),
		fromClient: fromClient,
		syn:        tcp[13]&synFlag != 0,
		hasData:    len(tcp) > tcpHeaderSize,
	}, true
}
