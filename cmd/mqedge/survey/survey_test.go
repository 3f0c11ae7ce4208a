package survey

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

func parse(t *testing.T, upstream string) *configs.Config {
	t.Helper()
	c, problems := configs.Parse("mqedge.yaml", []byte("listeners: {mqtt: {bind: '127.0.0.1:0', upstream: emqx}}\nupstreams: {emqx: {"+upstream+"}}"))
	must.Succeed(t, problems.Err())
	return c
}

func TestAnUntriedCheckNeedsALoginAndNoSignOfIndependentBrokers(t *testing.T) {
	const two = "endpoints: ['127.0.0.1:1', '127.0.0.1:2']"
	for name, c := range map[string]struct {
		upstream    string
		login       Login
		check, live bool
	}{
		"a login":            {two, suggestedLogin, true, true},
		"no login":           {two, Login{}, false, true},
		"one node":           {"endpoints: ['127.0.0.1:1']", suggestedLogin, false, false},
		"a standby":          {two + ", balance: first", suggestedLogin, false, false},
		"no shared sessions": {two + ", shared_sessions: false", suggestedLogin, false, false},
	} {
		s := Recommend(t.Context(), parse(t, c.upstream), Options{Say: t.Logf, AdviseRetry: func(Login) {}, Login: c.login, LiveMoves: true, Offline: true})["emqx"]
		if s.Delivery.On != c.check || (s.LiveMove != nil) != c.live {
			t.Errorf("%s: the settings are %+v, want the check: %t, live moves: %t", name, s, c.check, c.live)
		}
	}
}

func TestAnUpstreamIsAskedWithTheLoginAndTheTopicOfItsCheck(t *testing.T) {
	o := broker.Options{Authorize: func(client broker.Client, filter string) byte {
		if client.Username == "edge" && strings.HasPrefix(filter, "site/") {
			return 0
		}
		return packets.ErrNotAuthorized.Code
	}}
	nodes := broker.NewCluster()
	a, b := must.Value(nodes.Start(o))(t), must.Value(nodes.Start(o))(t)
	defer a.Close()
	defer b.Close()
	c := parse(t, fmt.Sprintf(`send_proxy: "off", endpoints: [%q, %q], health: {delivery: {username: edge, password: x, topic: site}}`, a.Addr(), b.Addr()))
	if s := Recommend(t.Context(), c, Options{Say: t.Logf, AdviseRetry: func(Login) {}, Hooks: true})["emqx"]; !s.OneCluster || s.Delivery.Topic != "site" {
		t.Errorf("the settings are %+v, want a working check below site", s)
	}
}

func TestLiveMoveIsRecommendedOnlyAsEveryNodeWasTested(t *testing.T) {
	allowOnly := func(prefix string) broker.Options {
		return broker.Options{Authorize: func(_ broker.Client, filter string) byte {
			if strings.HasPrefix(filter, prefix) {
				return 0
			}
			return packets.ErrNotAuthorized.Code
		}}
	}
	var ordinary broker.Options
	six := broker.Options{Version: broker.EMQX63}
	translated, untested := configs.LiveMove{Translate: true, Grace: configs.Off}, configs.LiveMove{}
	for name, c := range map[string]struct {
		first, second broker.Options
		secondIsDown  bool
		grace         string
		want          configs.LiveMove
	}{
		"default settings":           {want: translated},
		"one node ignores loops":     {second: broker.Options{IgnoreLoopDeliver: true}, want: configs.LiveMove{Grace: configs.Off}},
		"EMQX 6":                     {first: six, second: six, want: translated},
		"EMQX 6 with --grace":        {first: six, second: six, grace: "1s", want: configs.LiveMove{Translate: true, Grace: time.Second}},
		"an ACL that refuses $SYS":   {first: ordinary, second: allowOnly("mqedge/"), want: translated},
		"one node refuses the topic": {first: ordinary, second: allowOnly("devices/"), want: untested},
		"one node is down":           {secondIsDown: true, grace: "1s", want: untested},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := broker.NewCluster()
			a, b := must.Value(nodes.Start(c.first))(t), must.Value(nodes.Start(c.second))(t)
			defer a.Close()
			defer b.Close()
			second := b.Addr()
			if c.secondIsDown {
				second = "127.0.0.1:1"
			}
			config := parse(t, fmt.Sprintf(`send_proxy: "off", endpoints: [%q, %q]`, a.Addr(), second))
			s := Recommend(t.Context(), config, Options{Say: t.Logf, AdviseRetry: func(Login) {}, LiveMoves: true, Grace: c.grace})["emqx"]
			if s.LiveMove == nil || *s.LiveMove != c.want || s.Untested != (c.want == untested) {
				t.Errorf("live_move is %+v, and untested is %t, want %+v", s.LiveMove, s.Untested, c.want)
			}
		})
	}
}

func TestAnUpstreamThatDoesNotRespondGetsOnlyMoveLive(t *testing.T) {
	config := parse(t, "endpoints: ['127.0.0.1:1', '127.0.0.1:2']")
	s := Recommend(t.Context(), config, Options{Say: t.Logf, AdviseRetry: func(Login) {}, Login: suggestedLogin, LiveMoves: true})["emqx"]
	if s.LiveMove == nil || s.HasLiveMoveSection() || !s.Untested || s.Delivery.On {
		t.Errorf("the settings are %+v, want only move: live", s)
	}
}

func TestTheLoopTestPublishesNothingThatOrdinarySubscribersGet(t *testing.T) {
	node := must.Value(broker.NewCluster().Start(broker.Options{OnMessage: func(m broker.Message) {
		if !strings.HasPrefix(m.Topic, "$SYS/mqedge/") || m.Retain {
			t.Errorf("the survey has published %+v, want only messages below $SYS/mqedge that are not retained", m)
		}
	}}))(t)
	defer node.Close()
	config := parse(t, fmt.Sprintf(`send_proxy: "off", move: live, endpoints: [%q]`, node.Addr()))
	s := Recommend(t.Context(), config, Options{Say: t.Logf, AdviseRetry: func(Login) {}, LiveMoves: true})["emqx"]
	if !s.translatesMQTT3() {
		t.Errorf("the settings are %+v, want translate", s)
	}
}
