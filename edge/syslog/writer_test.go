package syslog

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func writerTo(t *testing.T, server net.Addr, rfc3164 bool) *Writer {
	w := New(Options{
		Network: strings.TrimSuffix(server.Network(), "gram"), Address: server.String(),
		Facility: "local3", Tag: "mqedge", MessageID: "access", RFC3164: rfc3164,
	})
	w.host, w.pid = "edge1", 42
	t.Cleanup(func() { w.Close() })
	return w
}

func warning(text string) Message {
	return Message{time.Date(2026, 3, 4, 5, 6, 7, 8000, time.UTC), slog.LevelWarn, []byte(text)}
}

func listenPacket(t *testing.T, network, address string) net.PacketConn {
	server, err := net.ListenPacket(network, address)
	must.Succeed(t, err)
	t.Cleanup(func() { server.Close() })
	server.SetDeadline(time.Now().Add(time.Minute))
	return server
}

func receive(t *testing.T, server net.PacketConn) string {
	t.Helper()
	b := make([]byte, 1<<16)
	n, _, err := server.ReadFrom(b)
	must.Succeed(t, err)
	return string(b[:n])
}

func listen(t *testing.T, network, address string) net.Listener {
	server, err := net.Listen(network, address)
	must.Succeed(t, err)
	t.Cleanup(func() { server.Close() })
	return server
}

func accept(t *testing.T, server net.Listener) net.Conn {
	c, err := server.Accept()
	must.Succeed(t, err)
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

func TestEachTransportHasItsHeaderAndFraming(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket is short
	const current = "<156>1 2026-03-04T05:06:07.000008Z edge1 mqedge 42 access - grün"
	for _, test := range []struct {
		network, address string
		rfc3164          bool
		want             string
	}{
		{"udp", "127.0.0.1:0", false, current},
		{"unixgram", "a", false, current},
		{"tcp", "127.0.0.1:0", false, "65 " + current},
		{"unix", "b", false, current + "\n"},
		{"udp", "127.0.0.1:0", true, "<156>Mar  4 05:06:07 edge1 mqedge[42]: grün"},
		{"unixgram", "c", true, "<156>Mar  4 05:06:07 mqedge[42]: grün"},
		{"tcp", "127.0.0.1:0", true, "<156>Mar  4 05:06:07 edge1 mqedge[42]: grün\n"},
	} {
		var got string
		if test.network == "udp" || test.network == "unixgram" {
			server := listenPacket(t, test.network, test.address)
			must.Succeed(t, writerTo(t, server.LocalAddr(), test.rfc3164).Send(warning("grün")))
			got = receive(t, server)
		} else {
			server := listen(t, test.network, test.address)
			w := writerTo(t, server.Addr(), test.rfc3164)
			must.Succeed(t, w.Send(warning("grün")))
			w.Close()
			all, err := io.ReadAll(accept(t, server))
			must.Succeed(t, err)
			got = string(all)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", test.network, got, test.want)
		}
	}
}

func TestNoMessageIsLostAfterTheServerClosedTheConnection(t *testing.T) {
	server := listen(t, "tcp", "127.0.0.1:0")
	w := writerTo(t, server.Addr(), true)
	for _, text := range []string{"first", "second"} {
		must.Succeed(t, w.Send(warning(text)))
		c := accept(t, server)
		if line, err := bufio.NewReader(c).ReadString('\n'); !strings.HasSuffix(line, text+"\n") {
			t.Fatalf("got %q, %v, want %s", line, err, text)
		}
		c.Close()
		for !w.conn.closedByServer() {
			runtime.Gosched()
		}
	}
}

func TestAUDPPortWithoutAServerIsAnError(t *testing.T) {
	// A connected socket keeps its port, and refuses datagrams of others.
	other, err := net.Dial("udp", listenPacket(t, "udp", "127.0.0.1:0").LocalAddr().String())
	must.Succeed(t, err)
	defer other.Close()
	_, err = writerTo(t, other.LocalAddr(), false).Write([]byte("one\ntwo\nthree\n"))
	if err == nil || !strings.Contains(err.Error(), "connection refused: start the syslog server") {
		t.Errorf("got %v", err)
	}
}

func TestALineThatIsTooLongForADatagramIsShortened(t *testing.T) {
	server := listenPacket(t, "udp", "127.0.0.1:0")
	lines := strings.Repeat("x", 100_000) + "\nnext\n"
	n, err := writerTo(t, server.LocalAddr(), false).Write([]byte(lines))
	must.Succeed(t, err)
	if first, second := receive(t, server), receive(t, server); n != len(lines) || len(first) < 2048 || !strings.HasSuffix(second, "- next") {
		t.Errorf("wrote %d bytes; received %d, then %q", n, len(first), second)
	}
}

func TestCloseInterruptsAWriteToAServerThatDoesNotRead(t *testing.T) {
	server := listen(t, "tcp", "127.0.0.1:0")
	w := writerTo(t, server.Addr(), false)
	failed := make(chan error)
	go func() {
		_, err := w.Write(bytes.Repeat([]byte(strings.Repeat("x", MaxText)+"\n"), 32<<20/MaxText))
		failed <- err
	}()
	_, err := accept(t, server).Read(make([]byte, 1))
	must.Succeed(t, err)
	w.Close()
	if err := <-failed; err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

func TestAFrameNeverExceedsTheLimitOfRsyslog(t *testing.T) {
	for _, rfc3164 := range []bool{false, true} {
		w := New(Options{Network: "tcp", Facility: "local7", Tag: strings.Repeat("t", 48), MessageID: "process", RFC3164: rfc3164})
		w.host, w.pid = strings.Repeat("h", 255), 1<<31-1
		if frame := w.frame(w.encode(warning(strings.Repeat("x", 100_000)))); len(frame) > maxFrame {
			t.Errorf("RFC 3164 %v: %d bytes", rfc3164, len(frame))
		}
	}
}
