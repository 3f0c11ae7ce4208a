package exhook_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// gauge returns the series of a metric that has a label with this value.
func (r *rig) gauge(name, labelValue string) float64 {
	r.t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(exhook.NewCollector(func() []*exhook.Upstream { return []*exhook.Upstream{r.u} }))
	families, err := registry.Gather()
	for _, family := range families {
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				if family.GetName() == name && label.GetValue() == labelValue {
					return m.GetGauge().GetValue()
				}
			}
		}
	}
	r.t.Fatalf("%s has no series for %s: %v", name, labelValue, err)
	return 0
}

// wantQueueAfter lets time pass, and checks a queue in the status and in the metrics.
func (r *rig) wantQueueAfter(d time.Duration, want exhook.QueueStatus) {
	r.t.Helper()
	time.Sleep(d)
	all := r.u.Status().Queues
	inStatus := all[slices.IndexFunc(all, func(q exhook.QueueStatus) bool { return q.Name == want.Name })]
	inMetrics := exhook.QueueStatus{
		Waiting:       int(r.gauge("mqedge_exhook_queue_waiting", want.Name)),
		OldestSeconds: r.gauge("mqedge_exhook_queue_oldest_seconds", want.Name),
		Failing:       r.gauge("mqedge_exhook_early_ack_failing", "hooks") == 1,
	}
	for _, got := range []exhook.QueueStatus{inStatus, inMetrics} {
		if got.Waiting != want.Waiting || got.Failing != want.Failing || math.Round(got.OldestSeconds) != want.OldestSeconds {
			r.t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestQueuesShowWhatWaitsButNotWhatIsInFlight(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, open := gate(t, in)
		hooks := earlyHooks(0)
		hooks.Limits.Publish = 1
		r := aRig(t, setup{settings: exhook.Settings{Hooks: hooks}}, a)
		r.mustLoad(node1)
		var calls sync.WaitGroup
		for range 4 {
			calls.Go(func() { r.call(hook.MessagePublish, "c", "t") })
		}
		r.mustCall(hook.MessageDelivered, "c", "t")
		r.wantQueueAfter(time.Second, exhook.QueueStatus{Name: "early_ack"})
		r.mustCall(hook.MessageDelivered, "c", "t")
		r.wantQueueAfter(time.Second, exhook.QueueStatus{Name: "early_ack", Waiting: 1, OldestSeconds: 1})
		r.wantQueueAfter(0, exhook.QueueStatus{Name: "publish", Waiting: 3, OldestSeconds: 2})
		close(open)
		calls.Wait()
		r.wantQueueAfter(time.Second, exhook.QueueStatus{Name: "publish"})
	})
}

func TestTheQueueOfNotificationsShowsAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "message.delivered")
		r := aRig(t, setup{settings: exhook.Settings{Hooks: earlyHooks(0)}}, a)
		r.mustLoad(node1)
		a.answers(func(context.Context, received, []byte) ([]byte, error) {
			return nil, grpcstatus.Error(codes.Unknown, "the database is down")
		})
		r.mustCall(hook.MessageDelivered, "a", "t")
		r.mustCall(hook.MessageDelivered, "b", "t")
		r.wantQueueAfter(3*time.Second, exhook.QueueStatus{Name: "early_ack", Waiting: 2, OldestSeconds: 3, Failing: true})
		a.answers(nil)
		r.wantQueueAfter(time.Minute, exhook.QueueStatus{Name: "early_ack"})
	})
}

func TestTheLimitOfAProviderIsShownOnlyDuringOverload(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a := in.provider(t, "client.authenticate")
		r := aRig(t, setup{}, a)
		r.mustLoad(node1)
		workers := make(chan struct{}, 2)
		a.answers(func(context.Context, received, []byte) ([]byte, error) {
			workers <- struct{}{}
			time.Sleep(50 * time.Millisecond)
			<-workers
			return nil, nil
		})
		var calls sync.WaitGroup
		for i := range 1000 {
			calls.Go(func() { r.call(hook.ClientAuthenticate, fmt.Sprint(i), "") })
			time.Sleep(10 * time.Millisecond)
		}
		if r.gauge("mqedge_exhook_provider_limit", a.addr) == 0 {
			t.Error("an overloaded provider shows no limit")
		}
		calls.Wait()
		time.Sleep(time.Minute)
		if limit := r.status(a.addr).Limit; limit != 0 {
			t.Errorf("an idle provider shows a limit of %d", limit)
		}
	})
}
