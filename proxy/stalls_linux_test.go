package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/relay"
)

// In this simulation a device sends a backlog without waiting for its CONNACK, and the node sends its own right behind the CONNACK. Both
// stall at random moments, while reading and while writing. Whatever arrives must be a prefix of what was sent, and if neither peer closes,
// everything must arrive. A subtest's name determines its random choices.

// stallVariant is one way to carry the device.
type stallVariant struct {
	liveTransport
	translated bool // The device speaks MQTT 3.1.1, and the node MQTT 5.
	portable   bool // The relay has no event loops.
}

func stallVariants() map[string]stallVariant {
	all := make(map[string]stallVariant)
	for _, tr := range transports {
		tcp := liveTransport{version: tr.version}
		webSocket := liveTransport{version: tr.version, webSocket: true}
		terminated := liveTransport{version: tr.version, webSocket: true, terminated: true}
		for name, v := range map[string]stallVariant{
			"MQTT":                                {liveTransport: tcp},
			"MQTT in goroutines":                  {liveTransport: tcp, portable: true},
			"translated MQTT":                     {liveTransport: tcp, translated: true},
			"WebSocket":                           {liveTransport: webSocket},
			"terminated WebSocket":                {liveTransport: terminated},
			"terminated and translated WebSocket": {liveTransport: terminated, translated: true},
		} {
			all[tr.name+", "+name] = v
		}
	}
	return all
}

func TestSimulatedStallsNeverLeaveAGapInAStream(t *testing.T) {
	t.Parallel()
	seeds := uint64(2)
	if testneed.Long() {
		seeds = 12
	}
	for name, v := range stallVariants() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range seeds {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { simulateStalls(t, v, seed) })
			}
		})
	}
}

func simulateStalls(t *testing.T, v stallVariant, seed uint64) {
	random := rand.New(rand.NewPCG(seed, xxhash.Sum64String(t.Name())))
	// With an even seed, the node reads nothing until the device has its CONNACK. The backlog then exceeds the largest send buffer of Linux.
	nodeAwaitsConnack, backlog := seed%2 == 0, 300<<10
	if nodeAwaitsConnack {
		backlog = 5 << 20
	}
	l := newStallRig(t, v, time.Duration(1+random.IntN(3))*100*time.Millisecond)
	up, down := randomMessages(random, backlog), randomMessages(random, 300<<10)
	connect, deviceConnack := connects("device")["5"], newSession
	upFromDevice, downToDevice := up.level5, down.level5
	if v.translated {
		connect, deviceConnack, upFromDevice, downToDevice = testmqtt.Connect("device", 60), connack, up.level4, down.level4
	}
	l.dialClient()
	device := newStallingPeer(l.client, random, append(bytes.Clone(connect), upFromDevice...), append(bytes.Clone(deviceConnack), downToDevice...))
	var running sync.WaitGroup
	defer running.Wait()
	defer l.client.Close()
	running.Go(device.write)
	running.Go(device.read)

	n := l.accept()
	defer n.Close()
	n.readConnect(t)
	node := newStallingPeer(n, random, append(bytes.Clone(newSession), down.level5...), up.level5)
	if nodeAwaitsConnack {
		node.mayRead = device.firstBytes
	}
	abrupt := seed%3 == 1
	if abrupt {
		quitter := []*stallingPeer{device, node}[random.IntN(2)]
		quitter.closeAfter <- 1 + random.IntN(len(quitter.expected))
	}
	running.Go(node.write)
	running.Go(node.read)
	running.Wait()
	device.check(t, "device", !abrupt)
	node.check(t, "node", !abrupt)
}

func newStallRig(t *testing.T, v stallVariant, maxConnackDelay time.Duration) *liveRig {
	l := prepareLiveRig(t, v.liveTransport)
	if v.translated {
		l.settings.Route.LiveMove = translate.Settings{Grace: 1, Translate: true}
	}
	r := carrier
	if v.portable {
		r = runRelay(t, relay.RelayOptions{})
	}
	l.use(prepareRigOn(t, r, "127.0.0.1:0", l.settings, l.addrs...))
	l.maxConnackDelay = maxConnackDelay
	l.serve()
	return l
}

// messageStream has the same PUBLISH packets in MQTT 3.1.1 and in MQTT 5.
type messageStream struct{ level4, level5 []byte }

// randomMessages returns at least size bytes of messages, from empty to larger than any read of mqedge.
func randomMessages(random *rand.Rand, size int) (s messageStream) {
	content := rand.NewChaCha8([32]byte{byte(random.Uint32())})
	for len(s.level5) < size {
		payload := make([]byte, random.IntN(1<<random.IntN(20)))
		content.Read(payload)
		s.level4 = append(s.level4, testmqtt.Packet(0x30, testmqtt.String("t"), payload)...)
		s.level5 = append(s.level5, message(string(payload))...)
	}
	return s
}

// stallingPeer is the device or the node. Its read and write run concurrently.
type stallingPeer struct {
	conn              net.Conn
	toSend, expected  []byte
	reading, writing  *rand.Rand
	mayRead           <-chan struct{} // If it is not nil, read waits for it.
	firstBytes        chan struct{}   // It is closed when the first read has returned.
	closeAfter        chan int        // It can get the number of received bytes at which read closes the connection.
	received          []byte
	readErr, writeErr error
}

func newStallingPeer(c net.Conn, random *rand.Rand, toSend, expected []byte) *stallingPeer {
	return &stallingPeer{
		conn: c, toSend: toSend, expected: expected, firstBytes: make(chan struct{}), closeAfter: make(chan int, 1),
		reading: rand.New(rand.NewPCG(random.Uint64(), 0)), writing: rand.New(rand.NewPCG(random.Uint64(), 0)),
	}
}

// nextStep sometimes stalls, and returns the size of the next read or write. Some stalls outlast connackDelay.
func nextStep(random *rand.Rand) (size int) {
	if random.IntN(40) == 0 {
		<-time.After(time.Millisecond << random.IntN(9))
	}
	return 1 + random.IntN(1<<(1+random.IntN(20)))
}

func (p *stallingPeer) write() {
	for b := p.toSend; len(b) > 0 && p.writeErr == nil; {
		n := min(nextStep(p.writing), len(b))
		_, p.writeErr = p.conn.Write(b[:n])
		b = b[n:]
	}
}

func (p *stallingPeer) read() {
	if p.mayRead != nil {
		<-p.mayRead
	}
	buf, quitAt := make([]byte, len(p.expected)), len(p.expected)+1
	for step := 0; len(p.received) < len(buf) && p.readErr == nil; step++ {
		have := len(p.received)
		var n int
		n, p.readErr = io.ReadFull(p.conn, buf[have:min(have+nextStep(p.reading), len(buf))])
		p.received = buf[:have+n]
		if step == 0 {
			close(p.firstBytes)
		}
		select {
		case quitAt = <-p.closeAfter:
		default:
		}
		if p.readErr != nil || len(p.received) >= quitAt {
			p.conn.Close()
			return
		}
	}
}

func (p *stallingPeer) check(t *testing.T, name string, wantAll bool) {
	t.Helper()
	undecryptable := p.readErr != nil && strings.Contains(p.readErr.Error(), "tls: ")
	switch {
	case !bytes.HasPrefix(p.expected, p.received):
		t.Errorf("the %d bytes that the %s got are no prefix of what was sent", len(p.received), name)
	case undecryptable, errors.Is(p.readErr, os.ErrDeadlineExceeded), wantAll && (p.readErr != nil || p.writeErr != nil):
		t.Errorf("the %s got %d of %d bytes; read: %v; write: %v", name, len(p.received), len(p.expected), p.readErr, p.writeErr)
	}
}
