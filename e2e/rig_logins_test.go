package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// fate is the result of a client's connection attempt.
type fate string

const (
	served   fate = "served"
	rejected fate = "refused with a CONNACK"
	closed   fate = "closed"
	lost     fate = "without an answer"
)

// fateOf sends a CONNECT with this protocol level and waits for the result.
func fateOf(c net.Conn, level byte, id string) fate {
	packet := testmqtt.Connect(id, 0)
	if level == 5 { // add an empty list of properties
		packet[1]++
		packet[8] = 5
		packet = append(packet[:12:12], append([]byte{0}, packet[12:]...)...)
	}
	c.SetDeadline(time.Now().Add(patience()))
	if _, err := c.Write(packet); err != nil {
		return closed
	}
	kind, body, err := readPacket(bufio.NewReader(c))
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return lost
	case err != nil:
		return closed
	case kind == packetConnack && len(body) >= 2 && body[1] == 0:
		return served
	case kind == packetConnack && (level == 5 && len(body) == 3 && body[1] == 0x9f || level == 4 && len(body) == 2 && body[1] == 3):
		return rejected
	}
	return fate(fmt.Sprintf("answered %#x % x", kind, body))
}

// storm connects n clients at once and counts the results.
func storm(t testing.TB, n int, connect func(i int) (fate, net.Conn)) map[fate]int {
	t.Helper()
	fates := make([]fate, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			var c net.Conn
			if fates[i], c = connect(i); c != nil {
				t.Cleanup(func() { c.Close() })
			}
		})
	}
	all.Wait()
	count := make(map[fate]int)
	for _, f := range fates {
		count[f]++
	}
	return count
}

// visitor is a client with the source address peer. Unless client is "", it sends a PROXY header with that address.
type visitor struct{ peer, client string }

func (v visitor) String() string { return strings.TrimSuffix(v.peer+" for "+v.client, " for ") }

// isServed reports whether the visitor gets an answer to its CONNECT.
func (v visitor) isServed(t testing.TB, address string) bool {
	t.Helper()
	c, err := (&net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(v.peer)}}).Dial("tcp", address)
	if err != nil {
		if !errors.Is(err, syscall.ECONNRESET) { // HAProxy may reset the connection at once
			t.Error(err)
		}
		return false
	}
	defer c.Close()
	if v.client != "" {
		fmt.Fprintf(c, "PROXY TCP4 %s 127.0.0.9 1 1\r\n", v.client)
	}
	_, err = introduce(c, v.String()+" at "+address, 0)
	return err == nil
}

// loginAs connects a client with a user name, and reports whether it is accepted.
func (e *edge) loginAs(id, username string) (d *device, accepted bool) {
	e.t.Helper()
	c, connack := dial(e.t, e.addr("mqtt")), make([]byte, 4)
	c.SetDeadline(time.Now().Add(patience()))
	must.Value(c.Write(testmqtt.Login{Level: 4, ClientID: id, Username: username}.Packet()))(e.t)
	must.Value(io.ReadFull(c, connack))(e.t)
	return &device{Conn: c, r: bufio.NewReader(c)}, connack[3] == 0
}

// wantLogin checks whether the edge accepts a client at once.
func (e *edge) wantLogin(id, username string, want bool) *device {
	e.t.Helper()
	d, accepted := e.loginAs(id, username)
	if accepted != want {
		e.t.Fatalf("%s with the user name %s is accepted: %t, want %t", id, username, accepted, want)
	}
	return d
}
