package survey

import (
	"fmt"
	"strings"
	"testing"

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

// Mosquitto ends a clean session in a takeover just as EMQX 6 does, so that test does not show which broker it is.
func TestOnlyAnUntestedBrokerGetsAdviceAboutEMQX6(t *testing.T) {
	node := must.Value(broker.NewCluster().Start(broker.Options{Version: broker.EMQX63}))(t)
	defer node.Close()
	nodes := probeTargets(t.Context(), []target{{Address: node.Addr(), Upstream: parse(t, `send_proxy: "off", endpoints: ['127.0.0.1:1']`).Upstreams["emqx"]}})
	advice := func(nodes []Port) string {
		var said strings.Builder
		say := func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
		cluster{options: Options{Say: say}, nodes: nodes}.testSessions(t.Context())
		return said.String()
	}
	if got := advice(nodes); !strings.Contains(got, "need grace: 1s") || strings.Contains(got, "EMQX 6") {
		t.Errorf("the advice for a tested broker is %q, want the grace without a version", got)
	}
	if got := advice(nil); !strings.Contains(got, graceUntested) || !strings.Contains(got, durableUntested) {
		t.Errorf("the advice for an untested broker is %q, want both conditional warnings", got)
	}
}

func TestOnlyTranslateComesWithAWarningOfIgnoreLoopDeliver(t *testing.T) {
	node := cluster{options: Options{Say: t.Logf}}
	var translated Settings
	node.addLiveMoves(t.Context(), &translated)
	for name, c := range map[string]struct {
		settings Settings
		warns    bool
	}{
		"translate":        {translated, true},
		"durable sessions": {Settings{LiveMove: &configs.LiveMove{}, DurableSessions: true}, false},
		"no live moves":    {Settings{}, false},
	} {
		var said strings.Builder
		say := func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
		sayFinalAdvice(Options{Say: say}, map[string]Settings{"emqx": c.settings})
		firstLine, _, _ := strings.Cut(said.String(), "\n")
		if strings.Contains(firstLine, "mqtt.ignore_loop_deliver") != c.warns || strings.Contains(said.String(), "server_keepalive") {
			t.Errorf("%s: the advice is %q, want ignore_loop_deliver first: %t, and no server_keepalive", name, said.String(), c.warns)
		}
		comments := map[string]string{}
		c.settings.applyTo("emqx", &configs.Upstream{}, comments)
		if comment := comments["upstreams.emqx.live_move"]; strings.Contains(comment, "ignore_loop_deliver") != c.warns {
			t.Errorf("%s: the imported live_move has the comment %q, want ignore_loop_deliver: %t", name, comment, c.warns)
		}
	}
}
