package relay

import (
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// The same as TestLongSimulatedHandoversChangeNothing, but everything happens at once, which is for the race detector.
func TestLongSimulatedPairsAreHandedOverWhileEverythingIsBusy(t *testing.T) {
	t.Parallel()
	pairs := sized(1, 4)
	for _, v := range detachable() {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			n := &nomads{t: t, relays: [2]*Relay{newRelay(t, testneed.Loops(2)), newRelay(t, testneed.Loops(2))}}
			stop, stop2 := running(t, n.relays[0]), running(t, n.relays[1])
			var all sync.WaitGroup
			for i := range uint64(pairs) {
				all.Go(func() { playPair(t, n.relays[0], n.add, v, i) })
				all.Go(func() { playGracefulClose(t, n.relays[0], n.add, v, i) })
			}
			all.Wait()
			n.wandering.Wait()
			stop()
			stop2()
			if int(n.handovers.Load()) < pairs {
				t.Errorf("only %d handovers", n.handovers.Load())
			}
		})
	}
}

// nomads are pairs that two relays hand over to each other until they end.
type nomads struct {
	t         *testing.T
	relays    [2]*Relay
	wandering sync.WaitGroup
	handovers atomic.Int32
}

// nomad is a pair that is somewhere.
type nomad struct {
	mu   sync.Mutex // held while another process would get the pair, because Close is lost then
	pair Pair
}

func (n *nomad) Bytes() (fromClient, toClient uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pair.Bytes()
}

func (n *nomad) Close(why Reason) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pair.Close(why)
}

func (n *nomad) CloseGracefully(why Reason, final []byte, maxWait time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pair.CloseGracefully(why, final, maxWait)
}

func (all *nomads) add(client, upstream net.Conn, o Options, done func(Result)) (Pair, error) {
	pair, err := all.relays[0].Add(client, upstream, o, done)
	if err != nil {
		return nil, err
	}
	n := &nomad{pair: pair}
	all.wandering.Go(func() {
		for at := 0; ; {
			<-time.After(time.Duration(rand.IntN(5000)) * time.Microsecond)
			if rand.IntN(3) == 0 { // calls of Close may come in between
				res := all.relays[at].Detach([]Pair{n.pair})[0]
				if res == (DetachResult{}) {
					return
				}
				if res.Detached != nil {
					res.Detached.Resume()
				}
				continue
			}
			adopted, ended := all.handOver(n, at, o, done)
			if ended {
				return
			}
			if adopted {
				at = 1 - at
			}
		}
	})
	return n, nil
}

func (all *nomads) handOver(n *nomad, at int, o Options, done func(Result)) (adopted, ended bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	res := all.relays[at].Detach([]Pair{n.pair})[0]
	d := res.Detached
	if d == nil {
		return false, res.Stays == ""
	}
	if d.Follow != nil {
		o.Follow = mqtt.RestoreFollower(recoded(all.t, d.Follow.(*mqtt.Follower).Save()))
	}
	s, fds := travelled(all.t, d)
	d.Release()
	var err error
	if n.pair, err = all.relays[1-at].Adopt(s, fds[client], fds[upstream], o, done); err != nil {
		all.t.Error(err)
		return false, true
	}
	all.handovers.Add(1)
	return true, false
}
