package e2e

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// First bytes of MQTT packets.
const (
	packetConnect    = 0x10
	packetConnack    = 0x20
	packetPublish    = 0x30
	packetPublishQ1  = 0x32
	packetPuback     = 0x40
	packetPingreq    = 0xc0
	packetPingresp   = 0xd0
	packetDisconnect = 0xe0
)

// device is a minimal MQTT 3.1.1 client. It sends nothing by itself.
type device struct {
	net.Conn
	r *bufio.Reader
}

// readPacket reads one packet. kind is its first byte.
func readPacket(r *bufio.Reader) (kind byte, body []byte, err error) {
	if kind, err = r.ReadByte(); err != nil {
		return 0, nil, err
	}
	n, err := binary.ReadUvarint(r) // the same encoding as MQTT's variable byte integer
	if err != nil {
		return 0, nil, err
	}
	if n > 1<<28 {
		return 0, nil, fmt.Errorf("a packet of %d bytes", n)
	}
	body = make([]byte, n)
	_, err = io.ReadFull(r, body)
	return kind, body, err
}

// introduce sends CONNECT over conn and waits for CONNACK.
func introduce(conn net.Conn, id string, keepalive uint16) (*device, error) {
	d := &device{Conn: conn, r: bufio.NewReader(conn)}
	conn.SetDeadline(time.Now().Add(patience()))
	if _, err := conn.Write(testmqtt.Connect(id, keepalive)); err != nil {
		return nil, err
	}
	kind, body, err := readPacket(d.r)
	if err != nil {
		return nil, fmt.Errorf("%s: waiting for CONNACK: %w", id, err)
	}
	if kind != packetConnack || len(body) != 2 || body[1] != 0 {
		return nil, fmt.Errorf("%s: not accepted: %#x % x", id, kind, body)
	}
	return d, nil
}

// connect connects a client to addr, over TLS unless config is nil.
func connect(addr string, config *tls.Config, id string) (*device, error) {
	var conn net.Conn
	var err error
	dialer := &net.Dialer{Timeout: patience()}
	if config != nil {
		conn, err = tls.DialWithDialer(dialer, "tcp", addr, config)
	} else {
		conn, err = dialer.Dial("tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	d, err := introduce(conn, id, 0)
	if err != nil {
		conn.Close()
	}
	return d, err
}

// mustConnect connects a client until the end of the test.
func mustConnect(t testing.TB, addr string, config *tls.Config, id string) *device {
	t.Helper()
	d, err := connect(addr, config, id)
	must.Succeed(t, err)
	t.Cleanup(func() { d.Close() })
	return d
}

// crowd connects n clients one after the other. They stay connected until the end of the test.
func crowd(t testing.TB, e *edge, n int) []*device {
	t.Helper()
	addr := e.addr("mqtt")
	var all []*device
	for i := range n {
		all = append(all, mustConnect(t, addr, nil, fmt.Sprintf("client-%d", i)))
	}
	return all
}

// connectWithSession connects an MQTT 3.1.1 client whose session outlives its connection.
func connectWithSession(t *testing.T, e *edge, id string) net.Conn {
	t.Helper()
	const flags = 9 // The position of the connect flags.
	c, packet := dial(t, e.addr("mqtt")), testmqtt.Connect(id, 0)
	packet[flags] = 0
	_, err := c.Write(packet)
	must.Succeed(t, err)
	if kind, body, err := readPacket(bufio.NewReader(c)); err != nil || kind != packetConnack || body[1] != 0 {
		t.Fatalf("%s: not accepted: %#x % x %v", id, kind, body, err)
	}
	return c
}

// ping checks the connection to the broker and back.
func (d *device) ping() error {
	return d.exchange([]byte{packetPingreq, 0}, packetPingresp)
}

// publish sends a message with QoS 1 and waits for the acknowledgement.
func (d *device) publish(topic string, payload []byte) error {
	body := binary.BigEndian.AppendUint16(nil, uint16(len(topic)))
	body = append(body, topic...)
	body = append(body, 0, 1) // packet identifier
	body = append(body, payload...)
	packet := append(binary.AppendUvarint([]byte{packetPublishQ1}, uint64(len(body))), body...)
	return d.exchange(packet, packetPuback)
}

func (d *device) exchange(packet []byte, answer byte) error {
	d.SetDeadline(time.Now().Add(patience()))
	if _, err := d.Write(packet); err != nil {
		return err
	}
	kind, body, err := readPacket(d.r)
	if err != nil {
		return err
	}
	if kind != answer {
		return fmt.Errorf("answered %#x % x instead of %#x", kind, body, answer)
	}
	return nil
}

// leave sends DISCONNECT and closes the connection.
func (d *device) leave() error {
	_, err := d.Write([]byte{packetDisconnect, 0})
	return errors.Join(err, d.Close())
}

// awaitClosed waits until the peer has closed the connection.
func awaitClosed(t testing.TB, c net.Conn) {
	t.Helper()
	c.SetDeadline(time.Now().Add(patience()))
	if _, err := io.Copy(io.Discard, c); isTimeout(err) {
		t.Fatalf("the connection is still open: %v", err)
	}
}

func expectBytes(r io.Reader, want string) error {
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil {
		return err
	}
	if string(got) != want {
		return fmt.Errorf("received %q, want %q", got, want)
	}
	return nil
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

// dial opens a TCP connection until the end of the test.
func dial(t testing.TB, addr string) *net.TCPConn {
	t.Helper()
	c, err := net.DialTimeout("tcp", addr, patience())
	must.Succeed(t, err)
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience()))
	return c.(*net.TCPConn)
}

// dialTLS opens a TLS connection until the end of the test.
func dialTLS(t testing.TB, addr string, config *tls.Config) *tls.Conn {
	t.Helper()
	c := tls.Client(dial(t, addr), config)
	must.Succeed(t, c.Handshake())
	return c
}

// dialer returns a dialer with this source address.
func dialer(source string) *net.Dialer {
	return &net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
}

func portOf(t testing.TB, address string) int {
	t.Helper()
	_, port, err := net.SplitHostPort(address)
	must.Succeed(t, err)
	n, err := strconv.Atoi(port)
	must.Succeed(t, err)
	return n
}

// knock sends bytes, waits for a response for a limited time, and disconnects.
func knock(addr string, opening []byte) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Second))
	c.Write(opening)
	io.ReadFull(c, make([]byte, 4))
}

// expectPingsWithoutTimers sends twice as many pings as a loop could relay in time if only its timer woke it.
func expectPingsWithoutTimers(t *testing.T, d *device) {
	t.Helper()
	limit := time.Now().Add(patience())
	for i := range int(2 * patience() / beat.IdleInterval) {
		must.Succeed(t, d.ping())
		if time.Now().After(limit) {
			t.Fatalf("only %d pings were answered in %v", i+1, patience())
		}
	}
}

const bulk = 64 << 20

// stream returns bulk random bytes, so that a lost or moved byte changes their digest.
func stream(seed byte) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{seed}), bulk)
}
