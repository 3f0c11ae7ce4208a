package relay

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func floodPackets() []byte { return bytes.Repeat([]byte(publish(0, string(make([]byte, 1000)))), 64) }

// flood makes from send floodPackets without end. Once the pair holds a backlog, it returns how much the pair has taken
// from the client.
//
// The backlog may still be sent when the pair ends, although the peer reads nothing: the portable relay tries one more write at its
// deadline. That write often finds space, because Linux wakes a blocked writer only when a third of the socket's buffer is free.
func (g *rig) flood(t *testing.T, from net.Conn) (taken uint64) {
	t.Helper()
	go func() {
		for p := floodPackets(); ; {
			if _, err := from.Write(p); err != nil {
				return
			}
		}
	}()
	testwait.Until(t, "the relay holds a backlog", func() bool {
		taken, _ = g.stuck(t)
		return g.holdsBacklog()
	})
	return taken
}

func (g *rig) holdsBacklog() bool {
	s := g.pair.(interface{ state() *pairState }).state()
	return s.fromClient.Load() > s.toUpstream.Load() || s.fromUpstream.Load() > s.toClient.Load()
}

func (p *pairState) state() *pairState { return p }

func TestAPeerThatMissesBytesIsReset(t *testing.T) {
	t.Parallel()
	closes := map[string]func(Pair){
		"closed":            func(p Pair) { p.Close("drained") },
		"closed gracefully": func(p Pair) { p.CloseGracefully("drained", []byte(bye), 0) },
	}
	var tests subtests
	for _, v := range variants {
		if v.tls == tls.VersionTLS12 || v.dials || v.std {
			continue // these are closed by the same code
		}
		for how, end := range closes {
			for _, stalled := range []string{"endpoint", "client"} {
				tests.run(t, v.name+"/"+how+"/"+stalled, func(t *testing.T) {
					g := newRig(t, v.narrowed().impatient(), Options{Follow: new(mqtt.Follower)})
					from, to := g.client, g.server
					if stalled == "client" {
						from, to = to, from
					}
					g.flood(t, from)
					end(g.pair)
					res := g.wait(t)
					taken := res.FromClient
					if stalled == "client" {
						taken = res.FromUpstream
					}
					to.SetReadDeadline(time.Now().Add(patience))
					n, err := io.Copy(io.Discard, to)
					missedBytes := uint64(n) < taken
					countedAsUnsent := res.ToUpstream != res.FromClient || res.ToClient < res.FromUpstream
					if (missedBytes || countedAsUnsent) && !errors.Is(err, syscall.ECONNRESET) {
						t.Errorf("the %s got %d bytes and then %v, want a reset; result %+v", stalled, n, err, res)
					}
					// The client's count is not checked, because the client is also reset if only the final packet or close_notify does not fit.
					endpointMissedBytes := stalled == "endpoint" && missedBytes
					if endpointMissedBytes && res.ToUpstream >= taken {
						t.Errorf("the endpoint got %d bytes, but all %d were counted as sent", n, taken)
					}
				})
			}
		}
	}
	tests.Wait()
}

func TestWhatWasQueuedForTheEndpointIsSentBeforeItsClose(t *testing.T) {
	t.Parallel()
	var tests subtests
	for _, v := range variants {
		tests.run(t, v.name, func(t *testing.T) {
			for range 10 {
				if backlogReachesALateEndpoint(t, newRig(t, v.narrowed().impatient(), Options{Follow: new(mqtt.Follower)})) {
					return
				}
			}
			t.Errorf("the endpoint never read within %v", defaultGraceTimes().backlog)
		})
	}
	tests.Wait()
}

// backlogReachesALateEndpoint returns false if the host was too busy to read within the grace time for a backlog.
func backlogReachesALateEndpoint(t *testing.T, g *rig) (inTime bool) {
	taken := g.flood(t, g.client)
	began := time.Now()
	g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
	select {
	case res := <-g.result:
		g.result <- res
	case <-time.After(g.relay.grace.toClosePair + 5*tick): // a pair without a backlog has ended by now
	}
	g.server.SetReadDeadline(time.Now().Add(patience))
	got, err := io.ReadAll(g.server)
	if err != nil && time.Since(began) >= g.relay.grace.backlog {
		return false
	}
	all := bytes.Repeat(floodPackets(), len(got)/len(floodPackets())+1)
	if err != nil || uint64(len(got)) < taken || !bytes.HasPrefix(all, got) {
		t.Errorf("the endpoint got %d bytes, %v; %d had been taken for it", len(got), err, taken)
	}
	expectLast(t, g.client, bye)
	g.leave(t, "drained", bye)
	return true
}

// subtests runs tests that mostly wait all at once, which t.Parallel does only for one subtest per processor.
type subtests struct{ sync.WaitGroup }

func (g *subtests) run(t *testing.T, name string, f func(*testing.T)) {
	g.Go(func() { t.Run(name, f) })
}
