package edge

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// giveUpPatience is how long something may take that normally takes a moment. Hosts are busy when they run tests.
const giveUpPatience = time.Minute

// How a client gives up.
const (
	closes = "closes"
	resets = "resets"
	stalls = "stalls" // it neither reads nor writes, and leaves its socket open
)

// The moments of a step at which a client can give up.
const (
	whileSending  = "in the middle of"
	afterSending  = "after sending"
	afterResponse = "after the response to"
)

var errGaveUp = errors.New("the client has given up")

// quitter is a client that takes its steps, and gives up at the last one.
type quitter struct {
	front     *front
	exchange  *exchange
	endpoints *obedientEndpoints
	steps     []step
	how, when string
	random    *rand.Rand

	socket *cuttingConn
	conn   net.Conn // socket, or TLS over it
}

func (q *quitter) String() string {
	return fmt.Sprintf("a client of %s on %s that %s %s %q", q.exchange.name, q.front.name, q.how, q.when, q.steps[len(q.steps)-1].name)
}

// run connects and takes the steps. The caller must call leave afterwards, also on error.
func (q *quitter) run() error {
	c, err := (&net.Dialer{Control: smallBuffers, Timeout: giveUpPatience}).Dial("tcp", q.front.address)
	if err != nil {
		return err
	}
	q.front.dialled.Add(1)
	c.SetDeadline(time.Now().Add(giveUpPatience))
	q.socket = &cuttingConn{Conn: c}
	q.conn = q.socket
	last := len(q.steps) - 1
	for _, s := range q.steps[:last] {
		if s.deadEnd || s.flight == 1 { // the handshake is made at its last flight
			continue
		}
		if err := q.take(s, afterResponse); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if err := q.take(q.steps[last], q.when); !errors.Is(err, errGaveUp) {
		return err
	}
	return nil
}

func (q *quitter) take(s step, until string) error {
	if s.flight > 0 {
		return q.handshake(s.flight, until)
	}
	if s.send == "" {
		return nil
	}
	switch {
	case until != whileSending:
	case q.random.IntN(2) == 0:
		q.socket.cut(1, q.random.Float64()) // with TLS, this cuts a record
	default:
		s.send = s.send[:1+q.random.IntN(len(s.send)-1)]
	}
	if _, err := io.WriteString(q.conn, s.send); err != nil || until != afterResponse {
		return err
	}
	if s.silence != "" {
		return q.awaitArrival(s.silence)
	}
	var got []byte
	for buf := make([]byte, 1024); !bytes.Contains(got, []byte(s.await)); {
		n, err := q.conn.Read(buf)
		if got = append(got, buf[:n]...); n == 0 && err != nil {
			return fmt.Errorf("got %q, want %q in it: %w", got, s.await, err)
		}
	}
	return nil
}

func (q *quitter) awaitArrival(order string) error {
	wait := giveUpPatience
	if q.front.impatient {
		wait = shortTimeout // after that the edge may have closed the connection
	}
	select {
	case <-q.endpoints.arrival(order):
		return nil
	case <-time.After(wait):
		return errors.New("the message did not reach the endpoint")
	}
}

// handshake makes a TLS handshake up to a moment of the client's first or second flight.
func (q *quitter) handshake(flight int, until string) error {
	switch {
	case until == whileSending:
		q.socket.cut(flight, q.random.Float64())
	case until == afterSending:
		q.socket.cut(flight, 1)
	case flight == 1:
		q.socket.cut(2, 0)
	}
	config := &tls.Config{
		InsecureSkipVerify: true, ServerName: "localhost",
		CurvePreferences: []tls.CurveID{tls.CurveP256}, // the fastest under the race detector
		MaxVersion:       tls.VersionTLS12 + uint16(q.random.IntN(2)),
	}
	if q.exchange.alpn != "" {
		config.NextProtos = []string{q.exchange.alpn}
	}
	secure := tls.Client(q.socket, config)
	q.conn = secure
	return secure.Handshake()
}

// connected reports whether neither FIN nor RST has arrived. A FIN also waits behind bytes that the client does not read.
func (q *quitter) connected() (yes bool) {
	if q.socket == nil {
		return false
	}
	raw, err := q.socket.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return false
	}
	raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		yes = err == nil && info.State == unix.BPF_TCP_ESTABLISHED
	})
	return yes
}

// leave closes the client's socket.
func (q *quitter) leave() {
	switch {
	case q.socket == nil:
	case q.how == resets:
		q.socket.Conn.(*net.TCPConn).SetLinger(0)
		q.socket.Close()
	case q.random.IntN(2) == 0:
		q.socket.Close() // without close_notify
	default:
		q.conn.Close()
	}
}

// cuttingConn can stop in the middle of a write.
type cuttingConn struct {
	net.Conn
	cutting bool
	writes  int     // how many more begin, if cutting
	share   float64 // of the last one that is sent
}

// cut makes the nth write from now on send only a share of its bytes. That write and all later ones return errGaveUp.
func (c *cuttingConn) cut(n int, share float64) { c.cutting, c.writes, c.share = true, n, share }

func (c *cuttingConn) Write(p []byte) (int, error) {
	c.writes--
	switch {
	case !c.cutting || c.writes > 0:
		return c.Conn.Write(p)
	case c.writes < 0:
		return 0, errGaveUp
	}
	n, _ := c.Conn.Write(p[:int(c.share*float64(len(p)))])
	return n, errGaveUp
}
