package proxy

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/served"
)

// liveMoveKeys has the settings of an upstream that has each key of live_move, and those before it.
var liveMoveKeys = [...]translate.Settings{
	served.NoRemedy:      {},
	served.Grace:         {Grace: 2},
	served.Translate:     {Grace: 2, Translate: true},
	served.SessionExpiry: {Grace: 2, Translate: true, SessionExpiry: 7200},
}

// everyKindOfClient returns each combination of what decides whether a client can move live.
func everyKindOfClient() (all []translate.Client) {
	kinds := []translate.Client{{Level: mqtt.Level5, EnhancedAuth: true}, {Level: mqtt.Level5, EnhancedAuth: true, Will: true}}
	for _, level := range []byte{mqtt.Level31, mqtt.Level311} {
		kinds = append(kinds, translate.Client{Level: level}, translate.Client{Level: level, Will: true})
	}
	for _, expiry := range []uint32{0, 1, 60} {
		kinds = append(kinds, translate.Client{Level: mqtt.Level5, Expiry: expiry})
		for _, delay := range []uint32{0, 1, 60} {
			kinds = append(kinds, translate.Client{Level: mqtt.Level5, Expiry: expiry, Will: true, WillDelay: delay})
		}
	}
	for _, c := range kinds {
		for _, c.CleanStart = range []bool{false, true} {
			for _, c.WebSocket = range []bool{false, true} {
				all = append(all, c)
			}
		}
	}
	return all
}

// connectOf returns the CONNECT of a kind of client.
func connectOf(c translate.Client) []byte {
	name := "MQTT"
	if c.Level == mqtt.Level31 {
		name = "MQIsdp"
	}
	sized := func(p mqtt.Properties) []byte {
		if c.Level != mqtt.Level5 {
			return nil
		}
		return append([]byte{byte(len(p))}, p...)
	}
	var flags byte
	if c.CleanStart {
		flags |= mqtt.CleanStartFlag
	}
	var will []byte
	if c.Will {
		flags |= mqtt.WillFlag
		will = slices.Concat(sized(mqtt.Properties(nil).With(mqtt.WillDelay, c.WillDelay)), testmqtt.String("will"), testmqtt.String("gone"))
	}
	properties := mqtt.Properties(nil).With(mqtt.SessionExpiry, c.Expiry)
	if c.EnhancedAuth {
		properties = append(properties, byte(mqtt.AuthenticationMethod))
		properties = append(properties, testmqtt.String("SCRAM-SHA-256")...)
	}
	return testmqtt.Packet(0x10, testmqtt.String(name), []byte{c.Level, flags, 0, 60}, sized(properties), testmqtt.String("device"), will)
}

// connectWith connects a client to an upstream with these keys. It returns what the dry run says, and whether the client can move live from
// every version of EMQX. That is judged by the CONNECT that the node has got.
func connectWith(t *testing.T, keys translate.Settings, c translate.Client) (p served.Prospect, moves bool) {
	return connectOver(t, liveTransport{webSocket: c.WebSocket}, keys, c)
}

// connectOver is connectWith for a listener that may terminate the client's WebSocket.
func connectOver(t *testing.T, tr liveTransport, keys translate.Settings, c translate.Client) (p served.Prospect, moves bool) {
	l := prepareLiveRig(t, tr)
	l.settings.Route.LiveMove = keys
	l.use(newRig(t, l.settings, l.addrs...))
	client := l.dial(t)
	l.client = client
	if c.WebSocket {
		l.client = &messageConn{Conn: client, ws: forwardedClient(t, client, nil)}
	}
	send(t, l.client, connectOf(c))
	n := l.accept()
	n.readConnect(t)
	got, err := mqtt.SplitConnect(n.connect)
	must.Succeed(t, err)
	if got.Level == mqtt.Level5 {
		send(t, n, newSession)
	} else {
		send(t, n, []byte{0x20, 2, 0, 0})
	}
	conn := l.conn()
	testwait.Until(t, "the client to be served", func() bool { return conn.Obstacle() != served.Busy })
	transient := got.Level == mqtt.Level5 && got.Properties.Int(mqtt.SessionExpiry, 0) == 0
	return conn.Prospect(), conn.Obstacle() == "" && !transient
}

func TestTheDryRunNamesTheFirstKeyWithWhichAClientMovesLive(t *testing.T) {
	for _, c := range everyKindOfClient() {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			var prospects [len(liveMoveKeys)]served.Prospect
			var moves [len(liveMoveKeys)]bool
			for i, keys := range liveMoveKeys {
				prospects[i], moves[i] = connectWith(t, keys, c)
			}
			needed := slices.Index(moves[:], true)
			for i, keys := range liveMoveKeys {
				want := served.NoRemedy
				if needed > i {
					want = served.Remedy(needed)
				}
				if got := prospects[i].Remedy; got != want {
					t.Errorf("with %+v the remedy is %d, want %d; with each further key the client moves: %v", keys, got, want, moves)
				}
			}
		})
	}
}

func TestWithTheGraceOffTheDryRunNamesItForExactlyTheClientsThatItWouldHelp(t *testing.T) {
	withGrace := translate.Settings{Grace: 1, Translate: true, SessionExpiry: 7200}
	off := withGrace
	off.KeepZeroExpiry = true
	for _, c := range everyKindOfClient() {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			prospect, moves := connectWith(t, off, c)
			_, movesWithGrace := connectWith(t, withGrace, c)
			want := served.NoRemedy
			if movesWithGrace && !moves {
				want = served.Grace
			}
			if prospect.Remedy != want {
				t.Errorf("the remedy is %d, want %d", prospect.Remedy, want)
			}
		})
	}
}

func TestTheDryRunNamesWebSocketTerminateForExactlyTheClientsThatItWouldHelp(t *testing.T) {
	allKeys := translate.Settings{Grace: 1, Translate: true, SessionExpiry: 7200}
	graceOff := allKeys
	graceOff.KeepZeroExpiry = true
	for _, c := range everyKindOfClient() {
		if !c.WebSocket {
			continue
		}
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			_, allKeysHelp := connectWith(t, allKeys, c)
			_, allKeysHelpIfTerminated := connectOver(t, terminatedTransport, allKeys, c)
			for _, keys := range append(liveMoveKeys[:], graceOff) {
				prospect, moves := connectWith(t, keys, c)
				terminated, movesIfTerminated := connectOver(t, terminatedTransport, keys, c)
				want := served.TerminationUseless
				switch {
				case moves, prospect.Transient:
				case movesIfTerminated:
					want = served.TerminationSuffices
				case terminated.Transient:
					want = served.TerminationMakesTransient
				case allKeysHelpIfTerminated && !allKeysHelp:
					want = served.TerminationNeedsKeys
				}
				if prospect.Termination != want || terminated.Termination != served.TerminationUseless {
					t.Errorf("with %+v, the effect of terminate = %d, want %d; once it is set, %d", keys, prospect.Termination, want, terminated.Termination)
				}
			}
		})
	}
}
