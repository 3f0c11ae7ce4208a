package relay

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// stalledSetup is a connection that is being set up, and whose peer has not begun to read.
type stalledSetup struct {
	relay      *Relay
	near, peer net.Conn
	payload    []byte // It exceeds the buffers of both sockets.
}

func newStalledSetup(t *testing.T, v variant) *stalledSetup {
	t.Helper()
	outer, inner := tcpPair(t)
	t.Cleanup(func() {
		outer.Close()
		inner.Close()
	})
	narrow(t, outer, inner)
	outer.SetDeadline(time.Now().Add(patience))
	c := must.Value(NewConn(inner, nil))(t)
	s := &stalledSetup{relay: v.newRelay(t), near: c, peer: outer, payload: make([]byte, 768<<10)}
	t.Cleanup(running(t, s.relay))
	rand.NewChaCha8([32]byte{}).Read(s.payload)
	if v.tls != 0 {
		secure, shaken := v.peer(t, outer, nil), make(chan error, 1)
		go func() { shaken <- secure.Handshake() }()
		s.near, s.peer = v.handshake(t, s.relay, c), secure
		must.Succeed(t, <-shaken)
	}
	return s
}

// relayAndEnd relays the connection, and makes the pair's other side send last and close.
func (s *stalledSetup) relayAndEnd(t *testing.T, last string) {
	t.Helper()
	outer, inner := tcpPair(t)
	must.Value(io.WriteString(outer, last))(t)
	outer.Close()
	s.near.SetDeadline(time.Time{})
	pair := must.Value(s.relay.Add(must.Value(NewConn(inner, nil))(t), s.near, Options{}, func(Result) {}))(t)
	t.Cleanup(func() { pair.Close("test_over") })
}

func TestWriteOrQueueLeavesTheRestToTheRelay(t *testing.T) {
	eachVariant(t, func(t *testing.T, v variant) {
		s := newStalledSetup(t, v)
		if queued, err := WriteOrQueue(s.near, s.payload, time.Now().Add(10*time.Millisecond)); !queued || err != nil {
			t.Fatalf("WriteOrQueue = %v, %v; want true, nil", queued, err)
		}
		s.relayAndEnd(t, "later")
		if got, err := io.ReadAll(s.peer); err != nil || !bytes.Equal(got, append(s.payload, "later"...)) {
			t.Errorf("the peer got %d bytes, %v; want the %d bytes of the setup and then those of the relay", len(got), err, len(s.payload))
		}
	})
}

func TestWriteOrQueueCanWaitAgain(t *testing.T) {
	eachVariant(t, func(t *testing.T, v variant) {
		s := newStalledSetup(t, v)
		must.Value(WriteOrQueue(s.near, s.payload, time.Now()))(t)
		received := make(chan []byte)
		go func() {
			got, _ := io.ReadAll(io.LimitReader(s.peer, int64(len(s.payload))))
			received <- got
		}()
		if queued, err := WriteOrQueue(s.near, nil, time.Now().Add(patience)); queued || err != nil {
			t.Errorf("the second WriteOrQueue = %v, %v; want false, nil", queued, err)
		}
		if got := <-received; !bytes.Equal(got, s.payload) {
			t.Errorf("the peer got %d bytes that differ from the %d sent", len(got), len(s.payload))
		}
	})
}

func TestNothingFollowsAWriteThatHasTimedOut(t *testing.T) {
	for name, goOn := range map[string]func(*testing.T, *stalledSetup){
		"a write and close_notify": func(t *testing.T, s *stalledSetup) {
			s.near.SetDeadline(time.Now().Add(patience))
			if _, err := s.near.Write(s.payload); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the next write returns %v, want the timeout again", err)
			}
			HalfClose(s.near)
		},
		"the relay": func(t *testing.T, s *stalledSetup) { s.relayAndEnd(t, "later") },
	} {
		t.Run(name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, v variant) {
				s := newStalledSetup(t, v)
				s.near.SetWriteDeadline(time.Now().Add(10 * time.Millisecond))
				if _, err := s.near.Write(s.payload); !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Fatalf("the write returns %v, want a timeout", err)
				}
				var got []byte
				ended := make(chan error, 1)
				go func() {
					var err error
					got, err = io.ReadAll(s.peer)
					ended <- err
				}()
				goOn(t, s)
				if err := <-ended; !isEndOfStream(err) || !bytes.HasPrefix(s.payload, got) {
					t.Errorf("the peer got %d bytes, %v; want a prefix of the first write, and the end of the stream", len(got), err)
				}
			})
		})
	}
}

// isEndOfStream reports whether the error of io.ReadAll means a close or a reset, and not a timeout or a TLS record that cannot be decrypted.
func isEndOfStream(err error) bool {
	_, isSystemCall := errors.AsType[*os.SyscallError](err)
	return err == nil || errors.Is(err, io.ErrUnexpectedEOF) || isSystemCall
}
