package demo

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const playgroundCue = "The playground is open"

// visit is a demo with a short story, which a test visits.
type visit struct {
	*demo
	t     *testing.T
	out   testlog.Buffer
	ctrlC func()
	cues  chan string   // Each text that the demo writes.
	seen  chan struct{} // It lets the demo continue after a cue.
	ended chan struct{}
	err   error // The result, once it has ended.
}

func startVisit(t *testing.T, duration time.Duration) *visit {
	ctx, cancel := context.WithCancel(t.Context())
	v := &visit{t: t, ctrlC: cancel, cues: make(chan string), seen: make(chan struct{}), ended: make(chan struct{})}
	v.demo = newDemo(Options{Out: v, Duration: duration, Loops: 1})
	end := v.plan.end
	v.plan = planFor(minDuration)
	v.plan.end = end
	go func() {
		defer close(v.ended)
		v.err = v.run(ctx)
	}()
	t.Cleanup(func() {
		_ = v.wait()
		if t.Failed() {
			t.Log(v.out.String())
		}
	})
	return v
}

// Write holds the story until the test has read the text, so that the test acts in the right scene on any host.
func (v *visit) Write(p []byte) (int, error) {
	n, err := v.out.Write(p)
	v.cues <- unwrapped(string(p))
	<-v.seen
	return n, err
}

// at lets the demo run until it writes the cue, and holds the story there during the action.
func (v *visit) at(cue string, action func()) {
	v.t.Helper()
	deadline := time.After(3 * testwait.Patience)
	for {
		select {
		case text := <-v.cues:
			if strings.Contains(text, cue) {
				defer func() { v.seen <- struct{}{} }()
				action()
				return
			}
			v.seen <- struct{}{}
		case <-v.ended:
			v.t.Fatalf("the demo has ended without writing %q: %v", cue, v.err)
		case <-deadline:
			v.t.Fatalf("the demo has not written %q", cue)
		}
	}
}

// wait lets the demo run to its end, and returns its result.
func (v *visit) wait() error {
	for {
		select {
		case <-v.cues:
			v.seen <- struct{}{}
		case <-v.ended:
			return v.err
		}
	}
}

func (v *visit) wantOutput(texts ...string) {
	v.t.Helper()
	for _, text := range texts {
		if n := strings.Count(unwrapped(v.out.String()), text); n != 1 {
			v.t.Errorf("the output has %q %d times, want once", text, n)
		}
	}
}

// api returns a client like that of a visitor's command.
func (v *visit) api() *admin.Client { return admin.NewClient(v.front.adminAddr()) }

func (v *visit) drainFirstNode() {
	must.Value(v.api().Drain(v.t.Context(), intent.Target{Node: nodeName(0)}, admin.Drain{}))(v.t)
}

// logIn connects a silent client, which stays until the test ends or the edge closes it.
func (v *visit) logIn(id string) *client {
	c := must.Value(dial(v.t.Context(), v.front.addr(), nil, &tls.Config{RootCAs: v.front.roots, ServerName: "localhost"}, 5))(v.t)
	v.t.Cleanup(c.close)
	must.Succeed(v.t, c.write(packets.Packet{
		FixedHeader: packets.FixedHeader{Type: packets.Connect},
		Connect:     packets.ConnectParams{ProtocolName: []byte("MQTT"), ClientIdentifier: id, Clean: true},
	}))
	must.Succeed(v.t, c.expect(packets.Connack, 0))
	return c
}

// wantHealthyPlayground waits until messages flow, and the story has left neither a fault nor a drain of its own.
func (v *visit) wantHealthyPlayground() {
	v.t.Helper()
	before, _, _ := v.fleet.messages(time.Now())
	testwait.Until(v.t, "all devices are connected, and messages flow", func() bool {
		now, _, _ := v.fleet.messages(time.Now())
		return countConnected(v.fleet.snapshot()) == fleetSize && now.delivered > before.delivered+fleetSize
	})
	testwait.For(v.t, func() string {
		for _, u := range must.Value(v.api().Status(v.t.Context()))(v.t).Upstreams {
			for _, e := range u.Endpoints {
				if !e.State.InService() && e.Address != v.cluster.addr(0) {
					return fmt.Sprintf("endpoint %s of upstream %s is %s", e.Address, u.Name, e.State)
				}
			}
		}
		return v.firstProblem(v.t.Context())
	})
}
