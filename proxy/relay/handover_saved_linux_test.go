package relay

import (
	"bytes"
	"encoding/gob"
	"os"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// firstFormat is in testdata/saved-1.gob. Never change the file, because other versions rely on the names and types of its fields.
func firstFormat() Saved {
	key := func(b byte, secret int, seq uint64) record.SavedKey {
		return record.SavedKey{Secret: bytes.Repeat([]byte{b}, secret), IV: bytes.Repeat([]byte{b + 1}, 12), Sequence: seq}
	}
	return Saved{
		Client: SavedSide{
			TLS: &record.Saved{
				TLS12: true, Cipher: 1, Read: key(1, 32, 5), Write: key(3, 32, 6), MaxPayload: 4096, Mute: true,
				Record: []byte{23, 3, 3, 0, 99, 1, 2}, Useless: 2, Message: 4, MessageType: 1, MessageMissing: 300,
			},
			Unsent: []byte("sealed"), Uncounted: 3, Silence: 1500 * time.Millisecond, CloseNotify: true, Unfollowed: true,
		},
		Upstream: SavedSide{
			TLS: &record.Saved{
				Cipher: 2, Read: key(5, 32, 7), Write: key(7, 32, 8), MaxPayload: 16384, Tickets: true, Fault: 1, Alert: 0,
			},
			Silence: 2 * time.Second, Ended: true, Finished: true,
		},
		FromClient: 10, ToUpstream: 11, FromUpstream: 12, ToClient: 13,
		Idle: time.Minute, IdleClient: true, Linger: 3 * time.Second, LingerLeft: 2 * time.Second,
		Graceful: &SavedGraceful{Final: []byte(bye), Left: 4 * time.Second, BoundaryOnly: true},
		Reason:   UpstreamClosed, Loop: 1,
	}
}

func TestPairsOfTheFirstFormatAreUnderstood(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sample, err := os.ReadFile("testdata/saved-1.gob")
		must.Succeed(t, err)
		var s Saved
		must.Succeed(t, gob.NewDecoder(bytes.NewReader(sample)).Decode(&s))
		if want := firstFormat(); !reflect.DeepEqual(s, want) {
			t.Errorf("got %+v, want %+v", s, want)
		}
		r := newRelay(t, 2)
		defer r.Close()
		p, err := r.restore(s, Options{Follow: new(mqtt.Follower)}, func(Result) {})
		must.Succeed(t, err)
		p.loop.Store(r.loops[1])
		r.loops[1].now = r.tickAt(time.Now())
		if again := recoded(t, p.save()); !reflect.DeepEqual(again, s) {
			t.Errorf("restored and saved: %+v, want %+v", again, s)
		}
	})
}

// FuzzAdopt gives a relay what a broken or newer version might send.
func FuzzAdopt(f *testing.F) {
	add := func(change func(*Saved)) {
		s := firstFormat()
		change(&s)
		var wire bytes.Buffer
		must.Succeed(f, gob.NewEncoder(&wire).Encode(s))
		f.Add(wire.Bytes(), true)
		f.Add(wire.Bytes(), false)
	}
	add(func(*Saved) {})
	add(func(s *Saved) { s.Reason = "" })
	add(func(s *Saved) { s.Upstream.Ended, s.Graceful = false, nil })
	add(func(s *Saved) { s.Client.TLS, s.Upstream.TLS, s.Loop, s.Idle = nil, nil, -1, -1 })
	add(func(s *Saved) {
		s.LingerLeft, s.Graceful.Left, s.Client.Silence = 1<<63-1, 1<<63-1, 1<<63-1
		s.Idle, s.Linger = 1<<63-1, 1<<63-1
	})
	add(func(s *Saved) { s.Client.Ended, s.Client.Finished, s.Upstream.Unsent = true, true, []byte("more") })
	r := newRelay(f, 2)
	defer r.Close()
	testfuzz.Fuzz(f, func(t *testing.T, b []byte, follow bool) {
		var s Saved
		if gob.NewDecoder(bytes.NewReader(b)).Decode(&s) != nil {
			return
		}
		var near, far [2]int
		for i := range near {
			fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
			must.Succeed(t, err)
			near[i], far[i] = fds[0], fds[1]
		}
		o, dones := Options{Counters: new(Counters)}, 0
		if follow {
			o.Follow = new(mqtt.Follower)
		}
		p, err := r.Adopt(s, near[client], near[upstream], o, func(Result) { dones++ })
		turns := func() {
			for _, l := range r.loops {
				l.now = r.tickAt(time.Now())
				l.readInbox()
				turn(l, 0)
				l.continueReads()
				l.wheel.advance(l.now)
				l.endOverdue()
			}
		}
		for _, fd := range far {
			rawWrite(fd, []byte("\x17\x03\x03\x00\x14 and more than that"))
		}
		turns()
		want := 0
		if err == nil {
			want = 1
			p.Close("over")
		}
		for _, fd := range far {
			unix.Close(fd)
		}
		turns()
		turns()
		if dones != want {
			t.Errorf("done was called %d times, error %v", dones, err)
		}
	})
}
