package relay

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// faulty is a follower, and a rewriter that changes nothing. One of its methods panics once it is armed.
type faulty struct {
	mqtt.Follower
	method string
	armed  atomic.Bool
}

func (f *faulty) enter(method string) {
	if f.armed.Load() && method == f.method {
		panic("planted in " + method)
	}
}

func (f *faulty) FromClient(p []byte) (int, bool) {
	f.enter("FromClient")
	return f.Follower.FromClient(p)
}

func (f *faulty) FromServer(p []byte) (int, bool) {
	f.enter("FromServer")
	return f.Follower.FromServer(p)
}

func (f *faulty) AtServerBoundary() bool {
	f.enter("AtServerBoundary")
	return f.Follower.AtServerBoundary()
}

func (f *faulty) ClientSkippable() int {
	f.enter("ClientSkippable")
	return f.Follower.ClientSkippable()
}

func (f *faulty) SkipClient(n int) {
	f.enter("SkipClient")
	f.Follower.SkipClient(n)
}

type faultyRewriter struct{ *faulty }

func (r faultyRewriter) FromClient(_, p []byte) ([]byte, error) {
	r.enter("Rewriter.FromClient")
	return p, nil
}

func (r faultyRewriter) FromServer(_, p []byte) ([]byte, error) {
	r.enter("Rewriter.FromServer")
	return p, nil
}

func (faultyRewriter) Buffered() int { return 0 }

func TestAPanicOfAFollowerOrRewriterEndsItsPair(t *testing.T) {
	t.Parallel()
	message := publish(0, "message")
	fromClient := func(g *rig) { io.WriteString(g.client, message) }
	fromServer := func(g *rig) { io.WriteString(g.server, message) }
	bulk := func(g *rig) {
		go io.Copy(io.Discard, g.server)
		large := publish(0, strings.Repeat("x", 4<<20))
		for err := error(nil); err == nil; { // Splicing begins only after several full reads in a row.
			_, err = io.WriteString(g.client, large)
		}
	}
	everywhere := func(variant) bool { return true }
	inLoops := func(v variant) bool { return v.loops > 0 }
	spliced := func(v variant) bool { return inLoops(v) && v.tls == 0 }
	for _, c := range []struct {
		method   string
		rewrites bool
		applies  func(variant) bool
		provoke  func(*rig)
	}{
		{"FromClient", false, everywhere, fromClient},
		{"FromServer", false, everywhere, fromServer},
		{"AtServerBoundary", false, everywhere, func(g *rig) { g.pair.CloseGracefully(InternalError, []byte("final"), time.Hour) }},
		{"ClientSkippable", false, spliced, bulk},
		{"SkipClient", false, spliced, bulk},
		{"FromClient", true, inLoops, fromClient},
		{"FromServer", true, inLoops, fromServer},
		{"Rewriter.FromClient", true, inLoops, fromClient},
		{"Rewriter.FromServer", true, inLoops, fromServer},
	} {
		for _, v := range variants {
			if !c.applies(v) {
				continue
			}
			t.Run(c.method+", "+v.name, func(t *testing.T) {
				t.Parallel()
				guard := panics.NewGuard(new(testlog.Buffer).Logger())
				r, err := New(RelayOptions{Loops: v.loops, Guard: guard})
				must.Succeed(t, err)
				f := &faulty{method: c.method}
				o := Options{Follow: f}
				if c.rewrites {
					o.Follow = &Rewriting{Follower: f, Rewriter: faultyRewriter{f}}
				}
				g := newRigIn(t, r, v, o)
				g.pass(t, g.client, g.server, message)
				f.armed.Store(true)
				c.provoke(g)

				if got, _ := io.ReadAll(g.client); len(got) > 0 {
					t.Errorf("after the panic the client got %q", got)
				}
				if res := g.wait(t); res.Reason != InternalError {
					t.Errorf("the result is %+v", res)
				}
				if h := guard.History(); h.Count != 1 || h.Value != "planted in "+c.method {
					t.Errorf("the guard has %+v", h)
				}
			})
		}
	}
}
