package demo

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/standin/hooks"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

const connectedCue = "The brokers see the devices"

func TestLongAVisitorsClientsAndMistakesLeaveEveryPromiseKept(t *testing.T) {
	t.Parallel()
	v := startVisit(t, 0)
	v.at(connectedCue, func() {
		for i := range 12 {
			for range reconnect.Threshold + 2 {
				v.logIn(fmt.Sprintf("device-%d", 100+i))
			}
		}
		testwait.Until(t, "the edge reports the reconnects", func() bool {
			return len(must.Value(v.api().Status(t.Context()))(t).Attention) > 0
		})
		if _, err := v.api().Drain(t.Context(), intent.Target{Node: "typo"}, admin.Drain{}); err == nil {
			t.Error("the drain of an unknown node has succeeded")
		}
	})
	v.at("The configuration is reloaded", func() {
		if _, err := dial(t.Context(), v.front.addr(), nil, &tls.Config{RootCAs: x509.NewCertPool()}, 5); err == nil {
			t.Error("a client without the CA has connected")
		}
	})
	v.at("went to broker 4", func() {
		for i := range 16 {
			v.logIn(fmt.Sprintf("visitor-%d", i))
		}
	})
	v.at(playgroundCue, func() {
		v.wantOutput("✓ "+v.promises.messages.text, "✓ "+v.promises.calls.text)
		v.wantHealthyPlayground()
		v.ctrlC()
	})
	must.Succeed(t, v.wait())
	for _, p := range v.promises.all() {
		v.wantOutput("✓ " + p.text)
	}
}

func TestADrainDuringTheStorySkipsTheRemainingScenes(t *testing.T) {
	t.Parallel()
	testDrainAt(t, "The edge found broker 2 down")
}

func TestLongASceneThatIsCutShortLeavesAHealthyPlayground(t *testing.T) {
	t.Parallel()
	for _, cue := range []string{"is killed while it handles", "stands for a new cluster", "one has failed to join"} {
		t.Run(cue, func(t *testing.T) {
			t.Parallel()
			testDrainAt(t, cue)
		})
	}
}

func testDrainAt(t *testing.T, cue string) {
	v := startVisit(t, 0)
	v.at(cue, v.drainFirstNode)
	v.at(playgroundCue, func() {
		v.wantHealthyPlayground()
		v.ctrlC()
	})
	must.Succeed(t, v.wait())
	p := v.promises
	v.wantOutput("/broker-1@demo/drain). The demo skips the remaining scenes", "✓ "+p.kill.text,
		p.lone.text+": skipped", p.noProblems.text+": skipped", p.messages.text+": skipped", p.drain.text+": skipped")
}

func TestLongADemoWithADurationServesUntilItsEndAfterAVisitorsChange(t *testing.T) {
	t.Parallel()
	began := time.Now()
	v := startVisit(t, minDuration)
	v.at(connectedCue, func() { v.logIn(deviceID(0)) })
	must.Succeed(t, v.wait())
	v.wantOutput("has taken over the session of device-01", v.promises.reload.text+": skipped")
	if took := time.Since(began); took < minDuration*9/10 {
		t.Errorf("the demo has ended after %v, want about %v", took, minDuration)
	}
}

func TestAVisitorsChangeDoesNotHideAnEarlierFailure(t *testing.T) {
	t.Parallel()
	v := startVisit(t, 0)
	v.at("The configuration is reloaded", func() {
		// With the demo's own token, the disconnect looks like a fault of the reload.
		must.Value(v.front.admin.Kick(t.Context(), deviceID(0)))(t)
		testwait.Until(t, "the device reconnects", func() bool { return v.fleet.snapshot()[0].connections > 1 })
		v.hookCalls.began()
		v.hookCalls.ended(hooks.Result{Client: deviceID(0), Err: errors.New("planted")})
	})
	v.at("is killed, with", v.drainFirstNode)
	v.at(playgroundCue, v.ctrlC)
	if v.wait() == nil {
		t.Error("the demo has succeeded despite broken promises")
	}
	v.wantOutput("✗ "+v.promises.reload.text, "✗ "+v.promises.calls.text, v.promises.kill.text+": skipped")
}

func TestNothingIsJudgedWhileAVisitorsCommandRuns(t *testing.T) {
	v := &visitorMonitor{onChange: func() {}}
	intervened := make(chan bool, 1)
	command := v.wrapCommand(func(http.ResponseWriter, *http.Request) {
		go func() { intervened <- v.hasIntervened() }()
		testwait.Until(t, "the question is answered, or waits for the command", func() bool {
			if !v.commands.TryRLock() {
				return true
			}
			v.commands.RUnlock()
			return len(intervened) > 0
		})
	})
	command(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v1/kick", nil))
	if !<-intervened {
		t.Error("a command that was still running did not count as a change")
	}
}
