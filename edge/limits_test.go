package edge

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/budget"
)

func TestWithoutRoomForConnectionsTheEdgeIsNotReadyAndPausesEvictions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New(Options{LogOutput: io.Discard})
		e.current.Store(&generation{departedListeners: []*proxy.Listener{{}}})
		busy := budget.New()
		busy.AddStarting(1 << 30) // more than there are open files
		e.limits = limits.New(limits.Options{
			Budget: busy, Connections: func() (uint64, int) { return 0, 0 }, Logger: e.log, BoundConnections: true,
		})
		if ok, why := e.status().Ready(); !ok || e.process().Shortage != "" {
			t.Errorf("at first: %q, evictions pause for %q", why, e.process().Shortage)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		e.limits.Run(ctx)
		if ok, why := e.status().Ready(); ok || why == "" || e.process().Shortage != why {
			t.Errorf("afterwards: ready %v, %q, evictions pause for %q", ok, why, e.process().Shortage)
		}
	})
}

const listenersWithHooks = `
access_log: {path: ""}
admin: {bind: 127.0.0.1:0}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
  calls: {bind: 127.0.0.1:0, protocol: grpc, upstream: service}
  devices: {bind: 127.0.0.1:0, protocol: auto, upstream: emqx}
  all: {bind: 127.0.0.1:0, protocol: auto, upstream: emqx, mqtt: {temporary_refusals: connack}, routes: [{protocol: grpc, upstream: hooks}]}
upstreams:
  emqx: {endpoints: [{address: ECHO}]}
  hooks: {endpoints: [{address: ECHO}], exhook: {}}
  service: {endpoints: [{address: ECHO}]}
`

func TestTheReserveOfAListenerFollowsFromItsUpstreams(t *testing.T) {
	c, problems := configs.Parse("test.yaml", []byte(strings.ReplaceAll(listenersWithHooks, "ECHO", "127.0.0.1:1")))
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	for listener, want := range map[string]budget.Clients{
		"mqtt": budget.NoHooks, "hooks": budget.OnlyHooks, "calls": budget.Calls, "devices": budget.NoHooks, "all": budget.SomeHooks,
	} {
		if got := budgetClassOf(c, listener); got != want {
			t.Errorf("%s: %d, want %d", listener, got, want)
		}
	}
}

func TestAFullEdgeServesHooksAndRefusesOtherClientsOfTheirPortAlsoAfterAReload(t *testing.T) {
	h := startEdge(t, listenersWithHooks, Options{})
	exchange := func(listener, first string) []byte {
		c, err := net.Dial("tcp", h.Addresses(listener)[0].String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(c, first)
		got := make([]byte, 4)
		if _, err := io.ReadFull(c, got); err != nil {
			t.Fatalf("%s: %v", listener, err)
		}
		return got
	}
	onlyTheReserve := func() budget.Measurement {
		return budget.Measurement{Limit: budget.Amount{Memory: 1 << 30, Files: 1024}, Free: budget.Amount{Memory: 1 << 30, Files: 120}}
	}
	for range 2 {
		testwait.Until(t, "the budget is full", func() bool { // the upstreams claim the reserve when they have started
			h.relay.Budget().Update(onlyTheReserve)
			return h.relay.Budget().Full()
		})
		for _, listener := range []string{"hooks", "all"} {
			if got := exchange(listener, http2.ClientPreface); http2.FrameType(got[3]) != http2.FrameSettings {
				t.Errorf("%s answers HTTP/2 with %q", listener, got)
			}
		}
		if got := exchange("all", "\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01a"); string(got) != "\x20\x02\x00\x03" {
			t.Errorf("CONNECT is answered with %q, want that the server is unavailable", got)
		}
		if err := h.Reload(); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "two clients are counted as refused", func() bool { return h.current.Load().listeners["all"].proxy.Stats().Refused["local_limit"] == 2 })
}
