package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// fieldKeepAlive is so long, in seconds, that neither a device nor the broker gives up during the test.
const fieldKeepAlive = 600

// deviceModel is a kind of device. A situation has one device of each of its models behind each proxy.
type deviceModel struct {
	name      string
	mosquitto string // The MQTT version for mosquitto_sub. Without one, the device is a minimal client that never reconnects.
	tls       bool
	maxTLS    uint16 // The highest TLS version of a minimal client. 0 is Go's default.
}

var deviceModels = []deviceModel{
	{name: "mosquitto-311", mosquitto: "mqttv311"},
	{name: "mosquitto-5", mosquitto: "mqttv5"},
	{name: "mosquitto-311-tls", mosquitto: "mqttv311", tls: true},
	{name: "mosquitto-5-tls", mosquitto: "mqttv5", tls: true},
	{name: "minimal"},
	{name: "minimal-tls12", tls: true, maxTLS: tls.VersionTLS12},
	{name: "minimal-tls13", tls: true},
}

func anyModel(deviceModel) bool { return true }

func usesTLS(m deviceModel) bool { return m.tls }

func usesLibmosquitto(m deviceModel) bool { return m.mosquitto != "" }

// fieldDevice is a device on a bad network. It has a will, and subscribes to the topic that equals its id.
type fieldDevice struct {
	model   deviceModel
	id      string
	address netip.Addr // Each device has its own, by which the link tells them apart.
	proxy   netip.AddrPort

	expected []string       // The messages that were published for it.
	received testlog.Buffer // One message in each line.
	outbox   chan string    // The messages that a minimal client is to publish.
	ended    chan struct{}  // It is closed when the device has given up for good.
	err      error          // Why it has given up. It may be read after ended is closed.
}

// hasGivenUp reports whether the program of the device has ended.
func (d *fieldDevice) hasGivenUp() bool {
	select {
	case <-d.ended:
		return true
	default:
		return false
	}
}

// missing returns the expected messages that the device has not received.
func (d *fieldDevice) missing() []string {
	var missing []string
	for _, message := range d.expected {
		if d.received.Count(message+"\n") == 0 {
			missing = append(missing, message)
		}
	}
	return missing
}

// publish makes a minimal client send a message to its own topic, so that it comes back if both directions work.
func (d *fieldDevice) publish(message string) {
	d.expected = append(d.expected, message)
	d.outbox <- message
}

// start runs the device on a host until the end of the test. It does not wait for the connection.
func (d *fieldDevice) start(t testing.TB, h *host, pki *authority) {
	t.Helper()
	d.ended = make(chan struct{})
	if usesLibmosquitto(d.model) {
		d.startMosquitto(t, h, pki)
	} else {
		d.startMinimal(t, h, pki)
	}
}

func (d *fieldDevice) startMosquitto(t testing.TB, h *host, pki *authority) {
	t.Helper()
	args := []string{
		"-h", d.proxy.Addr().String(), "-p", strconv.Itoa(int(d.proxy.Port())), "-A", d.address.String(),
		"-V", d.model.mosquitto, "-i", d.id, "-t", d.id, "-k", strconv.Itoa(fieldKeepAlive),
		"--will-topic", "status", "--will-payload", "offline",
	}
	if d.model.tls {
		args = append(args, "--cafile", pki.file())
	}
	var stderr strings.Builder
	cmd := h.command("mosquitto_sub", args...)
	cmd.Stdout, cmd.Stderr = &d.received, &stderr
	must.Succeed(t, cmd.Start())
	go func() {
		defer close(d.ended)
		cmd.Wait() // Every exit is a loss, whatever its code.
		d.err = fmt.Errorf("mosquitto_sub ended with %v: %q", cmd.ProcessState, strings.TrimSpace(stderr.String()))
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-d.ended
	})
}

func (d *fieldDevice) startMinimal(t testing.TB, h *host, pki *authority) {
	t.Helper()
	d.outbox = make(chan string, 1)
	config := pki.trusting()
	config.MaxVersion = d.model.maxTLS
	go func() {
		defer close(d.ended)
		d.err = d.runMinimal(t.Context(), h, config)
	}()
	t.Cleanup(func() { <-d.ended })
}

// runMinimal connects once, and returns why the connection has ended. It has no timeouts, so that only the proxy can be the cause.
func (d *fieldDevice) runMinimal(ctx context.Context, h *host, config *tls.Config) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	socket, err := d.dial(ctx, h)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	conn := socket
	if d.model.tls {
		conn = tls.Client(socket, config)
	}
	login := testmqtt.Login{Level: 4, KeepAlive: fieldKeepAlive, ClientID: d.id, Will: true}
	if _, err := conn.Write(login.Packet()); err != nil {
		return err
	}
	go d.sendOutbox(ctx, conn)
	return d.receive(conn)
}

func (d *fieldDevice) dial(ctx context.Context, h *host) (conn net.Conn, err error) {
	// Devices rarely send TCP keepalive probes, which Go would do by default.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: d.address.AsSlice()}, KeepAlive: -1}
	err = h.do(func() error {
		var err error
		conn, err = dialer.DialContext(ctx, "tcp", d.proxy.String())
		return err
	})
	return conn, err
}

func (d *fieldDevice) sendOutbox(ctx context.Context, conn net.Conn) {
	for {
		select {
		case message := <-d.outbox:
			packet := testmqtt.Packet(packetPublish, testmqtt.String(d.id), []byte(message))
			conn.Write(packet) // If it fails, so does the read in receive.
		case <-ctx.Done():
			return
		}
	}
}

// receive subscribes after CONNACK, and records messages until the connection ends.
func (d *fieldDevice) receive(conn net.Conn) error {
	r := bufio.NewReader(conn)
	for {
		kind, body, err := readPacket(r)
		if err != nil {
			return err
		}
		switch kind & 0xf0 {
		case packetConnack:
			if code := body[1]; code != 0 {
				return fmt.Errorf("refused with CONNACK code %d", code)
			}
			if _, err := conn.Write(subscribeWithQoS0(d.id)); err != nil {
				return err
			}
		case packetPublish:
			topicSize := binary.BigEndian.Uint16(body)
			fmt.Fprintf(&d.received, "%s\n", body[2+topicSize:])
		}
	}
}

// subscribeWithQoS0 returns a SUBSCRIBE packet (MQTT 3.1.1 section 3.8).
func subscribeWithQoS0(topic string) []byte {
	const subscribe = 0x82
	packetID, qos := []byte{0, 1}, []byte{0}
	return testmqtt.Packet(subscribe, packetID, testmqtt.String(topic), qos)
}
