package web

import (
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// quietWire returns a wire whose last write is older than its idle timeout, as on a WebSocket on which only the client sends.
func quietWire(t *testing.T, c net.Conn) *wire {
	w := &wire{c, &Conn{server: new(Server), idleTimeout: time.Minute, client: Client{Conn: c, Counters: new(relay.Counters)}}}
	must.Value(io.WriteString(w, "a"))(t)
	<-time.After(2 * time.Minute)
	return w
}

// clientRecords performs a client's TLS 1.3 handshake, and returns its record layer, because crypto/tls cannot request a key update.
func clientRecords(t *testing.T, c net.Conn) *record.State {
	var log strings.Builder
	client := tls.Client(c, &tls.Config{InsecureSkipVerify: true, KeyLogWriter: &log})
	must.Succeed(t, client.Handshake())
	fields := strings.Fields(log.String())
	secret := func(label string) []byte {
		return must.Value(hex.DecodeString(fields[slices.Index(fields, label)+2]))(t)
	}
	return must.Value(record.New(record.Secrets{
		Suite: client.ConnectionState().CipherSuite, Read: secret("SERVER_TRAFFIC_SECRET_0"), Write: secret("CLIENT_TRAFFIC_SECRET_0"),
	}))(t)
}

func TestAKeyUpdateLongAfterTheLastWriteGetsItsResponse(t *testing.T) {
	config := &tls.Config{Certificates: []tls.Certificate{testcert.Untrusted(t)}}
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		server := tls.Server(ours, config)
		go io.Copy(io.Discard, server)
		client := clientRecords(t, theirs)
		received := make(chan []byte, 1)
		go func() {
			records, _ := io.ReadAll(theirs)
			received <- records
		}()
		w := quietWire(t, server)
		must.Value(theirs.Write(client.KeyUpdate(nil, true)))(t)
		synctest.Wait()
		must.Value(io.WriteString(w, "b"))(t)
		ours.Close()
		if got, err := client.Open(nil, <-received, new(record.Work)); string(got) != "ab" {
			t.Errorf("the client received %q (%v), want %q", got, err, "ab")
		}
	})
}

// alerting ends its output as the relay's TLS does: with a write that sets no deadline of its own.
type alerting struct{ net.Conn }

func (a alerting) CloseWrite() error {
	_, err := io.WriteString(a, "close_notify")
	return err
}

func TestAHalfCloseWaitsOneIdleTimeoutForAClientThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go theirs.Read(make([]byte, 1))
		w := quietWire(t, alerting{ours})
		began := time.Now()
		err := w.CloseWrite()
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != w.parent.idleTimeout {
			t.Errorf("CloseWrite returned %v after %v, want a timeout after %v", err, took, w.parent.idleTimeout)
		}
	})
}
