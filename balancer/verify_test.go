package balancer_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// verified runs a test for each policy with a pool of A, B and C that eject after 3 failures within 10 s and are probed
// when needed.
func verified(t *testing.T, test func(t *testing.T, p *balancer.Pool, asked *prober)) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		asked := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); p.Verify(ctx, asked) }()
		defer func() { cancel(); <-ended }()
		test(t, p, asked)
	})
}

// unserved has the endpoint not serve a client that no other endpoint is tried with.
func unserved(t *testing.T, p *balancer.Pool, addr string) {
	t.Helper()
	l := takeAt(t, p, addr)
	l.Established(time.Millisecond)
	l.Done(balancer.Unserved)
}

func TestAnEjectedEndpointIsBackWithinFailTimeoutOfItsRecoveryHoweverOftenItFailed(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		for range 6 { // restarts
			asked.answer("B", errProbe)
			failAt(t, p, "B", 3, nil)
			mustBeEjected(t, p, "B", true)
			time.Sleep(34 * time.Second)
			mustBeEjected(t, p, "B", true)
			asked.answer("B", nil)
			synctest.Sleep(failTimeout)
			mustBeEjected(t, p, "B", false)
		}
	})
}

func TestTheReasonOfAnEjectedEndpointSaysWhatItsProbeFoundIfThatIsNew(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.answer("A", errors.New("no answer"))
		asked.answer("B", errProbe)
		for addr, want := range map[string]string{
			"A": "connect failed: connection refused (3 of 3 within 10s), next try in 8s, the last probe failed: no answer",
			"B": "connect failed: connection refused (3 of 3 within 10s), next try in 8s",
		} {
			failAt(t, p, addr, 3, errProbe)
			time.Sleep(11 * time.Second)
			if got := status(t, p, addr).Reason; got != want {
				t.Errorf("reason\n%q, want\n%q", got, want)
			}
		}
	})
}

func TestAnEjectedEndpointIsProbedOncePerFailTimeoutAndGetsNoClients(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.answer("B", errProbe)
		failAt(t, p, "B", 3, nil)
		for range 600 {
			if got := serve(t, p, 3); got["B"] != 0 {
				t.Fatal("an ejected endpoint got a client")
			}
			time.Sleep(100 * time.Millisecond)
		}
		if n := len(asked.times("B")); n < 6 || n > 7 {
			t.Errorf("%d probes in a minute, want 6", n)
		}
		if n := len(asked.times("A")); n != 0 {
			t.Errorf("an endpoint that nothing is wrong with had %d probes", n)
		}
	})
}

func TestAClientThatNobodyServesEjectsNobody(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		for range 1000 { // retries every 100 ms
			for _, addr := range []string{"A", "B", "C"} {
				unserved(t, p, addr)
				mustBeEjected(t, p, addr, false)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if n := len(asked.times("A")); n < 50 || n > 101 {
			t.Errorf("%d probes in 100 s, want one a second", n)
		}
		for _, e := range p.Status().Endpoints {
			if e.Reason != "" || e.FailuresTotal != 1000 {
				t.Errorf("%+v", e)
			}
		}
	})
}

func TestAnEndpointThatServesNobodyAndFailsItsProbesIsEjected(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.answer("B", errProbe)
		unserved(t, p, "B")
		time.Sleep(1500 * time.Millisecond)
		mustBeEjected(t, p, "B", true)
		if got, want := status(t, p, "B").Reason, "probe failed: connection refused, next try in 10s"; got != want {
			t.Errorf("reason %q, want %q", got, want)
		}
	})
}

func TestAHungEndpointIsEjectedWhileAClientStillWaitsForIt(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.take(time.Hour)
		l := takeAt(t, p, "B")
		l.Suspect()
		time.Sleep(5 * time.Second)
		synctest.Wait() // The second probe can time out at this very instant.
		if !l.Ejected() {
			t.Error("it is in use after 5 s")
		}
		l.Done(balancer.Unserved)
	})
}

func TestOneLostProbeEjectsNobody(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.answer("B", errProbe)
		unserved(t, p, "B")
		time.Sleep(500 * time.Millisecond)
		asked.answer("B", nil)
		time.Sleep(time.Minute)
		mustBeEjected(t, p, "B", false)
		if n := len(asked.times("B")); n != 2 {
			t.Errorf("%d probes, want 2", n)
		}
	})
}

func TestProbesThatAllFailTogetherEjectNoMoreThanTheShareAllowed(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.take(time.Hour) // as when this process gets no CPU time
		for _, addr := range []string{"A", "B", "C"} {
			unserved(t, p, addr)
		}
		time.Sleep(time.Minute)
		if n := ejected(p); n > 1 {
			t.Errorf("%d of 3 are ejected", n)
		}
	})
}

func TestAllEndpointsThatHangAreEjectedWhileOneReacts(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		asked.answer("A", errProbe)
		asked.answer("B", errProbe)
		a, b := takeAt(t, p, "A"), takeAt(t, p, "B")
		a.Suspect()
		b.Suspect()
		time.Sleep(5 * time.Second)
		synctest.Wait() // The second probe can time out at this very instant.
		if !a.Ejected() || !b.Ejected() || ejected(p) != 2 {
			t.Errorf("%d are ejected after 5 s, want A and B", ejected(p))
		}
		a.Done(balancer.Unserved)
		b.Done(balancer.Unserved)
	})
}

func TestEveryEndpointIsProbedThoughManyHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{MaxFails: 3, FailTimeout: failTimeout}, numbered(300))
		asked := &prober{asked: make(map[string][]time.Time), takes: time.Hour}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); p.Verify(ctx, asked) }()
		defer func() { cancel(); <-ended }()
		for _, m := range p.Members() {
			unserved(t, p, m.Addr)
		}
		time.Sleep(30 * time.Second)
		for _, m := range p.Members() {
			if len(asked.times(m.Addr)) == 0 {
				t.Errorf("%s had no probe in 30 s", m.Addr)
			}
		}
	})
}

func TestAProbeThatThisHostCannotMakeEndsNothing(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		for _, addr := range []string{"A", "B"} {
			asked.answer(addr, errNoFiles)
		}
		unserved(t, p, "A")
		failAt(t, p, "B", 3, nil)
		time.Sleep(time.Minute)
		mustBeEjected(t, p, "A", false)
		mustBeEjected(t, p, "B", true)
	})
}

// A probe does not see all that a client does.
func TestAnEndpointThatRefusedClientsIsOnProbationWhenItsProbeSucceeds(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, _ *prober) {
		for _, client := range []string{"one", "two", "three"} {
			refuse(t, p, "B", client)
		}
		for i := range 5 {
			mustBeEjected(t, p, "B", true)
			synctest.Sleep(failTimeout)
			mustBeEjected(t, p, "B", false)
			refuse(t, p, "B", string(rune('a'+i)))
		}
		time.Sleep(3 * failTimeout)
		refuse(t, p, "B", "long after")
		mustBeEjected(t, p, "B", false)
	})
}

func TestTheFirstToReturnAfterAnOutageIsSoonJoinedByTheOthers(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, _ *prober) {
		ejectAll(t, p)
		l := pick(t, p)
		l.Established(time.Millisecond)
		synctest.Sleep(1100 * time.Millisecond)
		if n := ejected(p); n != 0 {
			t.Errorf("%d are still out", n)
		}
	})
}

func TestTheOnlyEndpointIsProbedButStaysInUse(t *testing.T) {
	for _, c := range []struct {
		o    balancer.Options
		set  []balancer.Endpoint
		want int
	}{{balancer.Options{MaxFails: 1}, endpoints(1), 2}, {balancer.Options{}, endpoints(1, 1), 0}} { // without passive health nobody is
		synctest.Test(t, func(t *testing.T) {
			p := newPool(c.o, c.set)
			asked := &prober{answers: map[string]error{"A": errProbe}, asked: make(map[string][]time.Time)}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			unserved(t, p, "A")
			p.Verify(ctx, asked)
			if n := len(asked.times("A")); n != c.want {
				t.Errorf("%d probes, want %d", n, c.want)
			}
			mustBeEjected(t, p, "A", false)
		})
	}
}

func TestAProbeThatIsCutOffIsMadeByTheNextVerify(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		asked := &prober{answers: map[string]error{"B": errProbe}, asked: make(map[string][]time.Time), takes: time.Second}
		unserved(t, p, "B")
		for _, lasts := range []time.Duration{time.Second / 2, time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), lasts)
			p.Verify(ctx, asked)
			cancel()
		}
		mustBeEjected(t, p, "B", true)
	})
}

func TestOnChangeIsCalledOnceForEveryEjectionAndReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p *balancer.Pool
		var heard []string
		o := balancer.Options{MaxFails: 2, FailTimeout: failTimeout, OnChange: func(c balancer.Change) {
			p.Update(endpoints(1, 1)) // would deadlock under a lock
			word := " out: "
			if c.Up {
				word = " back: "
			}
			heard = append(heard, c.Upstream+" "+c.Address+word+c.Reason)
		}}
		p = newPool(o, endpoints(1, 1))
		late := takeAt(t, p, "A")
		failAt(t, p, "A", 2, nil)
		late.Done(balancer.ConnectFailed)
		ctx, cancel := context.WithTimeout(t.Context(), 2*failTimeout)
		defer cancel()
		p.Verify(ctx, &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)})
		failAt(t, p, "A", 2, nil)
		l := takeAt(t, p, "A")
		l.Established(0)
		l.Done(balancer.Served)
		failAt(t, p, "A", 2, nil)
		off := o
		off.MaxFails = 0
		p.Configure(off)
		want := []string{
			"emqx A out: connect failed (2 of 2 within 10s), next try in 10s",
			"emqx A back: a probe succeeded",
			"emqx A out: connect failed (2 of 2 within 10s), next try in 10s",
			"emqx A back: a connection succeeded",
			"emqx A out: connect failed (2 of 2 within 10s), next try in 10s",
			"emqx A back: passive health checking was turned off",
		}
		if !slices.Equal(heard, want) {
			t.Errorf("heard\n%q\nwant\n%q", heard, want)
		}
	})
}
