//go:build linux

package main

import (
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/exchange"
	"github.com/mqedge/mqedge/bench/process"
)

func TestUpgradesFailForEveryLossExceptOfAKilledProcess(t *testing.T) {
	client, mqedge := netip.MustParseAddrPort("127.0.0.1:50000"), netip.MustParseAddrPort("127.0.0.1:1883")
	held := map[process.Connection]bool{{Local: mqedge, Remote: client}: true}
	closed := exchange.Fault{What: exchange.Closed, Client: "a", Local: client, Remote: mqedge, Detail: "EOF"}
	once := map[string][]string{"a": {"client_closed"}, "b": {"client_closed"}}

	for name, c := range map[string]struct {
		faults []exchange.Fault
		held   map[process.Connection]bool
		ends   map[string][]string
		want   string // "" is no failure
	}{
		"nothing":                          {ends: once},
		"a closed connection":              {faults: []exchange.Fault{closed}, ends: map[string][]string{"a": {"shutdown"}, "b": {"client_closed"}}, want: "access log: shutdown"},
		"a lost message":                   {faults: []exchange.Fault{{What: exchange.Lost, Client: "a"}}, ends: once, want: "lost"},
		"a connection of a killed process": {faults: []exchange.Fault{closed}, held: held, ends: map[string][]string{"b": {"client_closed"}}},
		"a connection that is not logged":  {ends: map[string][]string{"b": {"client_closed"}}, want: "1 connections have no line"},
		"a connection that is logged twice": {
			ends: map[string][]string{"a": {"client_closed", "client_closed"}, "b": {"client_closed"}}, want: "1 have several",
		},
	} {
		u := &upgrades{held: c.held, out: io.Discard}
		err := errors.Join(u.report(exchange.Result{Clients: []string{"a", "b"}, Faults: c.faults}, c.ends)...)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestRealBrokersNeedBothKindsOfEndpoints(t *testing.T) {
	if _, err := parseUpgrade([]string{"--endpoints", "127.0.0.1:1883"}); err == nil {
		t.Error("no error without endpoints for WebSocket")
	}
	s, err := parseUpgrade([]string{"--endpoints", "127.0.0.1:1883", "--websocket-endpoints", "127.0.0.1:8083,127.0.0.1:8084"})
	if err != nil || len(s.endpoints) != 1 || len(s.webSockets) != 2 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestTheLoopsOfAnUpgradeCanBeSet(t *testing.T) {
	if s, err := parseUpgrade([]string{"--loops", "16"}); err != nil || s.loops != 16 {
		t.Errorf("%+v, %v", s, err)
	}
	if _, err := parseUpgrade([]string{"--loops", "-1"}); err == nil {
		t.Error("no error for a negative number")
	}
}
