package demo

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/slicesx"
)

const fleetSize = 48

// fleet is all simulated devices, with what they observed.
type fleet struct {
	edge               *net.TCPAddr
	devices            []*device
	publishingPaused   atomic.Bool
	reconnectsDisabled atomic.Bool
	running            sync.WaitGroup
	cancel             context.CancelFunc

	mu     sync.Mutex
	states []deviceState
	ledger *ledger
}

// deviceState describes the latest connection of a device.
type deviceState struct {
	id                          string
	connections                 int // How often the device has connected.
	connected                   bool
	addr                        netip.AddrPort // local address
	tlsVersion                  uint16
	mqttVersion                 byte
	connectedAt, disconnectedAt time.Time
}

// newFleet creates the devices without starting them. As in practice they differ: every fourth supports only TLS 1.2,
// every second uses MQTT 3.1.1.
func newFleet(edge *net.TCPAddr, roots *x509.CertPool) *fleet {
	f := &fleet{edge: edge, cancel: func() {}, states: make([]deviceState, fleetSize), ledger: newLedger()}
	for i := range fleetSize {
		d := &device{
			fleet: f, index: i, id: deviceID(i), mqttVersion: mqtt5, leave: make(chan struct{}, 1),
			tls: &tls.Config{RootCAs: roots, ServerName: "localhost"},
		}
		if ip := fmt.Sprintf("127.0.1.%d", i+1); loopback(ip) == ip {
			d.source = &net.TCPAddr{IP: net.ParseIP(ip)}
		}
		if i%4 == 3 {
			d.tls.MaxVersion = tls.VersionTLS12
		}
		if i%2 == 1 {
			d.mqttVersion = mqtt311
		}
		f.states[i] = deviceState{id: d.id, mqttVersion: d.mqttVersion}
		f.devices = append(f.devices, d)
	}
	return f
}

// start makes the devices connect.
func (f *fleet) start() {
	var ctx context.Context
	ctx, f.cancel = context.WithCancel(context.Background())
	for _, d := range f.devices {
		f.running.Go(func() { d.run(ctx) })
	}
}

// loopback returns ip if this host can listen on it, as Linux can on all of 127.0.0.0/8, and otherwise 127.0.0.1.
func loopback(ip string) string {
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		return "127.0.0.1"
	}
	_ = l.Close()
	return ip
}

// The devices form a ring: each receives the messages of the previous one.
func (f *fleet) previous(index int) int { return (index + fleetSize - 1) % fleetSize }
func (f *fleet) next(index int) int     { return (index + 1) % fleetSize }

func (f *fleet) opened(index int, c *client) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.states[index]
	s.connections++
	s.connected, s.connectedAt = true, time.Now()
	s.addr, s.tlsVersion = c.conn.LocalAddr().(*net.TCPAddr).AddrPort(), c.conn.ConnectionState().Version
}

func (f *fleet) ended(index int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.states[index].connected, f.states[index].disconnectedAt = false, time.Now()
	f.ledger.disconnected(index)
}

func (f *fleet) published(sender int, id uint16) {
	f.mu.Lock()
	defer f.mu.Unlock()
	both := f.states[sender].connected && f.states[f.next(sender)].connected
	f.ledger.published(message{sender, id}, f.next(sender), both, time.Now())
}

func (f *fleet) acknowledged(sender int, id uint16) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ledger.acknowledged(message{sender, id})
}

func (f *fleet) delivered(sender int, id uint16) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ledger.delivered(message{sender, id}, time.Now())
}

// snapshot returns the state of each device.
func (f *fleet) snapshot() []deviceState {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.states)
}

// messages returns the counts and the latencies from device to device.
func (f *fleet) messages(now time.Time) (t tally, p50, p99 time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ledger.tally(now), f.ledger.latency.quantile(0.5), f.ledger.latency.quantile(0.99)
}

func (f *fleet) pending() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ledger.pending()
}

// reconnect makes every n-th device, from first on, disconnect and reconnect. It returns their indices.
func (f *fleet) reconnect(first, n int) []int {
	var indices []int
	for i := first; i < fleetSize; i += n {
		beat.Wake(f.devices[i].leave)
		indices = append(indices, i)
	}
	return indices
}

// close ends all devices and waits for them.
func (f *fleet) close() {
	f.reconnectsDisabled.Store(true)
	f.cancel()
	f.running.Wait()
}

func countConnected(states []deviceState) int {
	return slicesx.Count(states, func(s deviceState) bool { return s.connected })
}
