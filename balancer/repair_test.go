package balancer_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

// hangingSite is a checked and verified pool of three in fake time, with trouble at B.
type hangingSite struct {
	t              *testing.T
	pool           *balancer.Pool
	check, passive *prober
}

func withHangingSite(t *testing.T, test func(hangingSite)) {
	verified(t, func(t *testing.T, p *balancer.Pool, passive *prober) {
		check := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go p.Check(ctx, balancer.CheckOptions{Prober: check})
		probes(check, "B", 1)
		s := hangingSite{t, p, check, passive}
		s.hang()
		test(s)
	})
}

// hang lets so many logins be overdue that B loses its turns for all keys.
func (s hangingSite) hang() {
	for client := range balancer.Key(256) {
		l := takeAt(s.t, s.pool, "B")
		l.LoginOverdue(client, client, 3*time.Second)
		l.Done(balancer.Broken)
	}
}

func (s hangingSite) refuse(clients balancer.Key) {
	for client := range clients {
		l := takeAt(s.t, s.pool, "B")
		l.RefusedTo(client+1, errProbe)
		synctest.Wait() // The refusal requests a probe.
	}
}

func (s hangingSite) ejectForLogins() {
	s.refuse(3)
	mustBeEjected(s.t, s.pool, "B", true)
}

func (s hangingSite) failChecks(n int) { s.failChecksWith(context.DeadlineExceeded, n) }

func (s hangingSite) failChecksWith(err error, n int) {
	s.check.answer("B", err)
	probes(s.check, "B", n)
	s.check.answer("B", nil)
}

func (s hangingSite) failProbes() {
	s.passive.answer("B", errRefused)
	unserved(s.t, s.pool, "B")
	probes(s.passive, "B", 2)
	s.passive.answer("B", nil)
}

func (s hangingSite) awaitUp() {
	for !status(s.t, s.pool, "B").Up {
		probes(s.check, "B", 1)
	}
}

// mustBeAvoided checks the status of B, and whether it gets any of the next clients.
func (s hangingSite) mustBeAvoided(want bool) {
	s.t.Helper()
	if e := status(s.t, s.pool, "B"); e.LoginsHang != want {
		s.t.Errorf("the status says that logins hang: %v, want %v", e.LoginsHang, want)
	}
	got := make(map[string]int)
	for key := range balancer.Key(120) {
		l := must.Value(s.pool.Pick(balancer.PickInfo{Key: key + 1}))(s.t)
		got[l.Addr()]++
	}
	avoided, used := got["B"] == 0, got["B"] >= 20
	if avoided != want || used == want {
		s.t.Errorf("the next clients went to %v; want B avoided: %v", got, want)
	}
}

func TestAnOutageClearsLostTurnsUnlessOnlyLoginsFailed(t *testing.T) {
	for situation, c := range map[string]struct {
		happen  func(hangingSite)
		cleared bool
	}{
		"connections fail":                        {func(s hangingSite) { failAt(s.t, s.pool, "B", 3, errRefused) }, true},
		"probes fail":                             {hangingSite.failProbes, true},
		"the check fails":                         {func(s hangingSite) { s.failChecks(3) }, true},
		"logins still wait while it is down":      {func(s hangingSite) { s.failChecks(3); s.hang() }, true},
		"it drops a login, and the check fails":   {func(s hangingSite) { s.refuse(1); s.failChecks(3) }, true},
		"ejected for logins, and the check fails": {func(s hangingSite) { s.failChecks(2); s.ejectForLogins(); s.failChecks(1) }, true},
		"ejected for logins, and probes fail":     {func(s hangingSite) { s.ejectForLogins(); s.failProbes() }, true},
		"ejected for logins":                      {hangingSite.ejectForLogins, false},
		"one check finds its port closed":         {func(s hangingSite) { s.failChecksWith(errRefused, 1) }, true},
		"one check is lost":                       {func(s hangingSite) { s.failChecks(1) }, false},
		"another node restarts": {func(s hangingSite) {
			failAt(s.t, s.pool, "A", 3, errRefused)
			workAt(s.t, s.pool, "A")
		}, false},
	} {
		t.Run(situation, func(t *testing.T) {
			withHangingSite(t, func(s hangingSite) {
				c.happen(s)
				s.awaitUp()
				s.mustBeAvoided(!c.cleared)
			})
		})
	}
}

func TestANodeWhoseLoginsStillHangAfterARestartIsAvoidedAgain(t *testing.T) {
	withHangingSite(t, func(s hangingSite) {
		s.failChecks(3)
		s.awaitUp()
		s.hang()
		s.mustBeAvoided(true)
	})
}

func TestARestartedNodeIsAPromptAlternativeForASlowLogin(t *testing.T) {
	withHangingSite(t, func(s hangingSite) {
		drain(s.pool, "C")
		failAt(s.t, s.pool, "B", 3, errRefused)
		s.awaitUp()
		waiting := takeAt(s.t, s.pool, "A")
		if !new(balancer.Search).HasPromptAlternative(&waiting) {
			s.t.Error("B still counts as slow")
		}
	})
}
