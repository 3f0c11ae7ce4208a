package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestNotificationsStayInOrderWhenAProviderRestarts(t *testing.T) {
	t.Parallel()
	const clients, times = 20, 5
	names := strings.Split(earlyHooks, ", ")
	first := startGate(t, names...)
	e := start(t, hooking("exhook: {early_ack: ["+earlyHooks+"]}", first.provider))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	if _, err := node.load(); err != nil {
		t.Fatal(err)
	}

	// The provider does not answer, which does not delay EMQX.
	node.notifyAll(clients, times)
	eventually(t, func() string {
		if n := first.calls.Load(); n != clients {
			return fmt.Sprintf("%d notifications arrived, want the first one of each of %d clients", n, clients)
		}
		return ""
	})
	// It dies before it answers, and another one replaces it.
	first.Stop()
	second := startProvider(t, first.addr, names...)
	awaitDeliveries(t, clients, times, second)
	checkOrder(t, clients, times, second)
	e.awaitMetric(`mqedge_exhook_early_ack_queued_total{hook="client.connected",upstream="hooks"}`, clients*times)
	if n := e.metrics()[`mqedge_exhook_early_ack_dropped_total{hook="client.connected",upstream="hooks"}`]; n != 0 {
		t.Errorf("%v were dropped", n)
	}
}

func TestSIGTERMWaitsForQueuedNotifications(t *testing.T) {
	t.Parallel()
	const clients, times = 20, 5
	p := startGate(t, strings.Split(earlyHooks, ", ")...)
	e := start(t, hooking("exhook: {early_ack: ["+earlyHooks+"]}", p.provider))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	if _, err := node.load(); err != nil {
		t.Fatal(err)
	}
	node.notifyAll(clients, times)
	e.signal(syscall.SIGTERM)
	e.awaitLog("msg=draining")
	node.conn.Close()
	if e.hasEnded() {
		t.Error("mqedge ended before all notifications were delivered")
	}
	close(p.open)
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	checkOrder(t, clients, times, p.provider)
}

func TestSIGTERMDropsQueuedNotificationsAtTheDeadline(t *testing.T) {
	t.Parallel()
	p := startGate(t, "client.connected")
	e := start(t, "drain: {over: 0s, deadline: 300ms}\n"+hooking("exhook: {early_ack: [client.connected]}", p.provider))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	if _, err := node.load(); err != nil {
		t.Fatal(err)
	}
	must.Succeed(t, node.notify("OnClientConnected", "device"))
	e.signal(syscall.SIGTERM)
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	e.awaitLog("drain.deadline reached", "early-acknowledged notifications", "upstream=hooks")
}

func TestQueuedNotificationsSurviveAReloadThatChangesProviders(t *testing.T) {
	t.Parallel()
	const clients, times = 20, 5
	names := strings.Split(earlyHooks, ", ")
	a, b := startProvider(t, "127.0.0.1:0", names...), startProvider(t, "127.0.0.1:0", names...)
	const more = "exhook: {early_ack: [" + earlyHooks + "]}"
	e := start(t, hooking(more, a))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	if _, err := node.load(); err != nil {
		t.Fatal(err)
	}
	node.notifyAll(clients, times)
	e.reload(hooking(more, b))
	node.notifyAll(clients, times)
	awaitDeliveries(t, clients, 2*times, a, b)
	checkOrder(t, clients, 2*times, a, b)
	if calls := b.received(); len(calls) == 0 || calls[0] != "OnProviderLoaded" {
		t.Errorf("the first call to the new provider is %q", calls[:min(len(calls), 1)])
	}
}

func TestSoakAReloadThatChangesProvidersLosesNoCall(t *testing.T) {
	t.Parallel()
	var all []*provider
	for range 3 {
		all = append(all, startUnreliable(t, "127.0.0.1:0").provider)
	}
	e := start(t, hooking("exhook: {}", all[:2]...))
	tr := startTraffic(t, e.addr("hooks"), rate()/2)
	for i := range 8 {
		tr.phase.Store(int32(i))
		tr.await(t, rate()/10)
		switch i % 4 {
		case 0:
			e.reload(hooking("exhook: {}", all[1:]...))
		case 1:
			e.reload(hooking("exhook: {retries: 2, hedge_after: 1s}", all...))
		case 2:
			e.reload(strings.Replace(hooking("exhook: {timeout: 3s}", all[2]), "balance: hash", "balance: round_robin", 1))
		case 3:
			e.reload(hooking("exhook: {}", all[:2]...))
		}
	}
	outcomes := tr.end()
	t.Log(transcript(outcomes, func(i int) string { return fmt.Sprint("before reload ", i+1) }))
	for _, o := range outcomes {
		if o.err != nil {
			t.Errorf("before reload %d: %v", o.phase+1, o.err)
		}
	}
	e.awaitMetric(`mqedge_connections_accepted_total{listener="hooks"}`, 8)
}
