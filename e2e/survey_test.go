package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

// withPassword returns the options of a node that accepts only the user edge, and counts the failed logins.
func withPassword(failed *atomic.Int32) broker.Options {
	return broker.Options{Authenticate: func(_ context.Context, p packets.Packet, _ net.Addr) byte {
		if string(p.Connect.Username) == "edge" && string(p.Connect.Password) == surveyPassword {
			return 0
		}
		failed.Add(1)
		return packets.ErrNotAuthorized.Code
	}}
}

// surveyCommand asks some nodes with --live-moves and further flags.
type surveyCommand func(t *testing.T, nodes []string, flags ...string) (config, said string)

func surveyByInit(t *testing.T, nodes []string, flags ...string) (config, said string) {
	pair := newAuthority(t).server()
	said, config = runInit(t, t.TempDir(), slices.Concat(nodes, flags, []string{"--live-moves", "--cert", pair.cert, "--key", pair.key})...)
	return config, said
}

func surveyByImport(t *testing.T, nodes []string, flags ...string) (config, said string) {
	config, said = importAsking(t, deadAddress(t), nodes, "", append(flags, "--live-moves")...)
	return strings.ReplaceAll(config, " backend", " emqx"), said
}

func forInitAndImport(t *testing.T, test func(*testing.T, surveyCommand)) {
	t.Parallel()
	for name, command := range map[string]surveyCommand{"init": surveyByInit, "import": surveyByImport} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, command)
		})
	}
}

func TestLongASurveyGivesItsLoginOnlyToTheDeliveryCheck(t *testing.T) {
	forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
		var failed atomic.Int32
		config, said := ask(t, startOnHosts(t, withPassword(&failed), 2, 3), loginArgs(t, surveyPassword)...)
		if failed.Load() > 0 || strings.Contains(config+said, "s3cret") {
			t.Errorf("%d logins have failed, or the password is shown:\n%s\n%s", failed.Load(), said, config)
		}
		if !strings.Contains(config, " active: {type: mqtt}") || !containsAll(said, []string{`{allow, {user, "edge"}, publish,`, "need no grace"}) {
			t.Errorf("want an anonymous active check, ACL rules and a takeover:\n%s\n%s", said, config)
		}
		start(t, config).awaitVerdicts("emqx", "passes", 2)
	})
}

func TestASurveyWithALoginWritesEMQXsNames(t *testing.T) {
	forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
		config, said := ask(t, []string{startNamedPort(t, broker.NewCluster(), "emqx@10.0.0.5")}, loginArgs(t, surveyPassword)...)
		if !strings.Contains(config, "node: emqx@10.0.0.5") {
			t.Errorf("the node lacks its name:\n%s\n%s", said, config)
		}
	})
}

func TestASurveyStopsAtARefusedLogin(t *testing.T) {
	forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
		var failed atomic.Int32
		config, said := ask(t, startOnHosts(t, withPassword(&failed), 2, 2, 3, 4), loginArgs(t, surveyPassword+" ")...)
		if failed.Load() != 1 {
			t.Errorf("%d logins have failed, want 1", failed.Load())
		}
		if !strings.Contains(config, "#delivery: {username: edge") || !containsAll(said, []string{"edge cannot log in", "ends in a blank"}) {
			t.Errorf("want the reason, and the check as a comment:\n%s\n%s", said, config)
		}
	})
}

func TestASurveyStopsAtARefusedTopic(t *testing.T) {
	forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
		var refused atomic.Int32
		o := broker.Options{Authorize: func(_ broker.Client, filter string) byte {
			if strings.HasPrefix(filter, "mqedge/") {
				refused.Add(1)
			}
			return packets.ErrNotAuthorized.Code
		}}
		config, said := ask(t, startOnHosts(t, o, 2, 3), loginArgs(t, surveyPassword)...)
		if refused.Load() != 1 || !strings.Contains(config, "#delivery: {username: edge") {
			t.Errorf("%d subscriptions were refused, want 1, and the check as a comment:\n%s\n%s", refused.Load(), said, config)
		}
	})
}

func TestASurveyWritesNoLiveMovesForIndependentBrokers(t *testing.T) {
	forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
		config, said := ask(t, append(startOnHosts(t, broker.Options{}, 2), startOnHosts(t, broker.Options{}, 3)...))
		if !containsAll(config, []string{"#move: live", "#delivery: {}"}) {
			t.Errorf("want live moves and the check as comments:\n%s\n%s", said, config)
		}
	})
}

func TestASurveyOmitsLiveMoveUnlessItRulesOutDurableSessions(t *testing.T) {
	t.Parallel()
	const notAuthorized, notSupported = 0x87, 0x9e
	for name, c := range map[string]struct {
		clean, lasting byte // The codes for a shared subscription in such a session.
		said           string
		hasSection     bool
	}{
		"durable sessions":        {0, notSupported, "delays wills", false},
		"sessions in memory":      {0, 0, "clean session reconnect", true},
		"a refusal by the ACL":    {notAuthorized, notAuthorized, "not tested", false},
		"sharing is switched off": {notSupported, notSupported, "not tested", false},
	} {
		o := broker.Options{Version: broker.EMQX63, Authorize: func(client broker.Client, _ string) byte {
			if client.SessionExpiry > 0 {
				return c.lasting
			}
			return c.clean
		}}
		t.Run(name, func(t *testing.T) {
			forInitAndImport(t, func(t *testing.T, ask surveyCommand) {
				config, said := ask(t, startOnHosts(t, o, 2, 3), "--session-expiry", "2h")
				hasSection := regexp.MustCompile(`(?m)^ *live_move:`).MatchString(config)
				hasGrace := regexp.MustCompile(`(?m)^[^#\n]*grace: 1s`).MatchString(config)
				if hasSection != c.hasSection || hasGrace {
					t.Errorf("want no grace, and live_move: %t\n%s\n%s", c.hasSection, said, config)
				}
				if !strings.Contains(config, " move: live") || !strings.Contains(said, c.said) {
					t.Errorf("want move: live, and advice with %q:\n%s\n%s", c.said, said, config)
				}
			})
		})
	}
}

func TestLongASurveyOverrulesOnlyAGuessedProtocol(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(secure.Close)
	plain := startBrokerWith(t, broker.Options{}).Addr()
	for name, c := range map[string]struct {
		upstream, port, endpoint, chosen string
		overruled                        bool
	}{
		"HTTP":                  {"mqtt", "1883", web.Listener.Addr().String(), "", true},
		"TLS":                   {"mqtt", "1883", secure.Listener.Addr().String(), "", true},
		"TLS for a WebSocket":   {"mqtt_ws", "8083", secure.Listener.Addr().String(), "", true},
		"a broker":              {"mqtt", "1883", plain, "", false},
		"a dead endpoint":       {"mqtt", "1883", deadAddress(t), "", false},
		"the operator's choice": {"mqtt", "1883", web.Listener.Addr().String(), "mqtt", false},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "haproxy.cfg")
			mustWrite(t, file, fmt.Appendf(nil, "listen %s\n bind 127.0.0.1:%s\n server a %s\n", c.upstream, c.port, c.endpoint))
			guessed, _, _ := run(t, "import", "haproxy", file, "--protocol", c.chosen)
			config, said, code := run(t, "import", "haproxy", file, "--protocol", c.chosen, "--ask")
			wantTCP := c.overruled || strings.Contains(guessed, "protocol: tcp") // The random port may be that of another service.
			if code != 0 || strings.Contains(config, "protocol: tcp") != wantTCP {
				t.Errorf("exit code %d; want protocol tcp: %t\n%s\n%s", code, wantTCP, said, config)
			}
		})
	}
}
