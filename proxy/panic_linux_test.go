package proxy

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
)

// faultyPackets panics at the next use after it was armed.
type faultyPackets struct {
	livemove.Packets
	armed atomic.Bool
}

func (f *faultyPackets) enter() {
	if f.armed.Load() {
		panic("planted")
	}
}

func (f *faultyPackets) FromClient(p []byte) (int, bool) {
	f.enter()
	return f.Packets.FromClient(p)
}

func (f *faultyPackets) AtClientBoundary() bool {
	f.enter()
	return f.Packets.AtClientBoundary()
}

// plantFaultyPackets gives the pair of the client another follower, as an upgrade would.
func (l *liveRig) plantFaultyPackets() *faultyPackets {
	c := l.conn().(*conn)
	c.mu.Lock()
	defer c.mu.Unlock()
	d := l.relay.Detach([]relay.Pair{c.pair})[0].Detached
	_, live := livemove.Unwrap(d.Follow)
	f := &faultyPackets{Packets: &c.follower}
	client, upstream := duplicate(l.t, d.Client), duplicate(l.t, d.Upstream)
	d.Release()
	var err error
	c.pair, err = l.relay.Adopt(d.Saved, client, upstream, relay.Options{Counters: &l.bytes, Follow: live.Save().Restore(f)}, c.done)
	must.Succeed(l.t, err)
	return f
}

func TestAPanicInAFollowerOrALiveMoveClosesOnlyThatConnection(t *testing.T) {
	t.Parallel()
	// Each returns the new node, if one has got a connection.
	steps := map[string]func(l *liveRig, f *faultyPackets) *node{
		"the follower": func(l *liveRig, f *faultyPackets) *node {
			f.armed.Store(true)
			send(l.t, l.client, message("up"))
			return nil
		},
		"the first pick": func(l *liveRig, _ *faultyPackets) *node {
			l.panicAtPick(1)
			l.startMove()
			return nil
		},
		"the pick after a refusal": func(l *liveRig, _ *faultyPackets) *node {
			l.panicAtPick(2)
			next := l.beginMove()
			send(l.t, next, []byte{0x20, 3, 0, mqtt.ServerUnavailable, 0})
			return next
		},
		"the wait for a packet boundary": func(l *liveRig, f *faultyPackets) *node {
			f.armed.Store(true)
			l.startMove()
			return l.accept()
		},
		"the wait for CONNACK": func(l *liveRig, f *faultyPackets) *node {
			next := l.beginMove()
			f.armed.Store(true)
			return next
		},
		"the wait for the new node's PINGRESP": func(l *liveRig, f *faultyPackets) *node {
			next := l.beginMove()
			l.takeOver(next)
			f.armed.Store(true)
			return next
		},
	}
	for step, provoke := range steps {
		for _, version := range []uint16{0, tls.VersionTLS13} {
			t.Run(fmt.Sprintf("in %s, TLS %t", step, version != 0), func(t *testing.T) {
				t.Parallel()
				p := newPanicRig(t, 1)
				l := prepareLiveRig(t, liveTransport{version: version})
				l.use(p.listener(t, l.settings, l.addrs...))
				l.connect(connects("device")["5"])
				l.exchange(l.old)
				next := provoke(l, l.plantFaultyPackets())

				receiveEnd(t, l.client)
				l.client.Close()
				for _, n := range []*node{l.old, next} {
					if n == nil {
						continue
					}
					// A DISCONNECT would discard the will. A PINGREQ is the move's question whether the node still has the session.
					if got := receiveEnd(t, n); len(got) > 0 && !bytes.Equal(got, pingreq) {
						t.Errorf("the node at %s got %x", n.addr, got)
					}
					n.Close()
				}
				p.wantOnePanic(t, l.rig)
				if step != "the follower" {
					l.wantResult(served.Ended, served.InternalError)
				}
			})
		}
	}
}
