package balancer_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestThePoolOfTheNextProcessContinuesWithTheSameHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := balancer.Options{MaxFails: 1, FailTimeout: 10 * time.Second, MaxEjected: 100}
		all := []balancer.Endpoint{{Addr: "good"}, {Addr: "drained"}, {Addr: "ejected"}, {Addr: "failing"}, {Addr: "evacuated"}}
		before := newPool(o, all)
		drain(before, "drained")
		check := &prober{
			answers: map[string]error{"failing": errors.New("no answer"), "evacuated": balancer.Draining{Reason: "rebalancing"}},
			asked:   make(map[string][]time.Time),
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go before.Check(ctx, balancer.CheckOptions{Prober: check, Interval: time.Second, Rise: 1, Fall: 1})
		time.Sleep(3 * time.Second)
		failAt(t, before, "ejected", 1, errors.New("refused"))
		time.Sleep(4 * time.Second)

		changes := 0
		o.OnChange = func(balancer.Change) { changes++ }
		after := newPool(o, all)
		drain(after, "drained") // a manual drain is not part of the health
		after.Adopt(before.HealthStates(), true)
		if changes != 0 {
			t.Errorf("%d changes were reported", changes)
		}
		for i, want := range before.Status().Endpoints {
			got := after.Status().Endpoints[i]
			if got.Up != want.Up || got.Draining != want.Draining || got.Ejected != want.Ejected || (got.Reason == "") != (want.Reason == "") {
				t.Errorf("%s is\n%+v, want\n%+v", want.Address, got, want)
			}
			if want.Up != want.DownSince.IsZero() || got.DownSince.Sub(want.DownSince).Abs() > time.Millisecond {
				t.Errorf("%s is down since %v, want %v", want.Address, got.DownSince, want.DownSince)
			}
		}
		if got := serve(t, after, 20); got["good"] != 20 {
			t.Errorf("connections went to %v", got)
		}
		probes, end := context.WithTimeout(t.Context(), 7*time.Second) // a probe is due 10 s after the failure
		defer end()
		after.Verify(probes, &prober{asked: make(map[string][]time.Time)})
		if status(t, after, "ejected").Ejected {
			t.Error("the ejected endpoint was not probed when it was due")
		}
	})
}

func TestAnEndpointThatNothingWouldRestoreStaysInUse(t *testing.T) {
	p := newPool(balancer.Options{}, endpoints(1, 1))
	p.Adopt([]balancer.HealthState{
		{Addr: "A", Failing: true, Check: "check failed"}, {Addr: "B", Ejected: true, RetryIn: time.Hour}, {Addr: "gone", Failing: true},
	}, false)
	for _, ep := range p.Status().Endpoints {
		if !ep.Up || ep.Reason != "" {
			t.Errorf("%+v", ep)
		}
	}
}

// The JSON is spelled out, because other versions read and write it.
func TestAnAdoptedEjectionIsProbedWithinTheNewFailTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{MaxFails: 3, FailTimeout: 10 * time.Second}, endpoints(1, 1))
		var before []balancer.HealthState
		const saved = `[{"addr":"A","ejected":true,"unreachable":true,"cause":"connect failed: refused","retry_in":540000000000,"worked":true}]`
		if err := json.Unmarshal([]byte(saved), &before); err != nil {
			t.Fatal(err)
		}
		p.Adopt(before, false)
		written, err := json.Marshal(p.HealthStates())
		const want = `[{"addr":"A","ejected":true,"unreachable":true,"cause":"connect failed: refused","retry_in":10000000000,"worked":true}]`
		if err != nil || string(written) != want {
			t.Errorf("%v\n%s, want\n%s", err, written, want)
		}
	})
}
