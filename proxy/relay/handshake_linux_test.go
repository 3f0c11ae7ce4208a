package relay

import (
	"bytes"
	"crypto/tls"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// sealedRecords returns the first n records under a TLS 1.3 secret. It stands in for a crypto/tls that writes other records than today's.
func sealedRecords(t *testing.T, secret []byte, n int) []byte {
	rec := must.Value(record.New(record.Secrets{Suite: tls.TLS_AES_128_GCM_SHA256, Read: secret, Write: secret}))(t)
	rec.LimitPayload(1)
	return rec.Seal(nil, make([]byte, n))
}

// finished13 returns the results of a TLS 1.3 handshake.
func finished13() (*secrets, tls.ConnectionState) {
	s := &secrets{ownHandshake: bytes.Repeat([]byte{1}, 32), client: bytes.Repeat([]byte{2}, 32), server: bytes.Repeat([]byte{3}, 32)}
	return s, tls.ConnectionState{Version: tls.VersionTLS13, CipherSuite: tls.TLS_AES_128_GCM_SHA256}
}

func TestTLS13RecordsAreSwitchedOnlyWithAProvenSequenceNumber(t *testing.T) {
	s, state := finished13()
	flight, two := sealedRecords(t, s.ownHandshake, 4), sealedRecords(t, s.server, 2)
	for name, test := range map[string]struct {
		after []byte // follows Finished
		want  bool
	}{
		"no ticket":                   {nil, true},
		"two tickets":                 {two, true},
		"ten tickets":                 {sealedRecords(t, s.server, 10), false},
		"an unknown secret":           {sealedRecords(t, make([]byte, 32), 1), false},
		"an incomplete first ticket":  {two[:10], false},
		"an incomplete second ticket": {two[:len(two)-1], false},
	} {
		rec := s.newRecordLayer(state, &tlsInterceptor{lastSentRecord: slices.Concat(flight, test.after)}, false)
		if switched := rec != nil; switched != test.want {
			t.Errorf("%s: switched = %v, want %v", name, switched, test.want)
		}
	}
}

func TestAnEndpointsRecordsAreSwitchedOnlyIfFinishedWasWrittenLast(t *testing.T) {
	s, state := finished13()
	for more, want := range []bool{true, false} {
		written := slices.Concat(sealedRecords(t, s.ownHandshake, 1), sealedRecords(t, s.client, more))
		if switches := s.deferSwitch(state, &tlsInterceptor{lastSentRecord: written}) != nil; switches != want {
			t.Errorf("%d records after Finished: switches = %v, want %v", more, switches, want)
		}
	}
}

func TestEveryKindOfTLS13HandshakeIsSwitched(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	for name, change := range map[string]func(server, client *tls.Config){
		"default":           func(_, _ *tls.Config) {},
		"no psk_dhe_ke":     func(_, client *tls.Config) { client.ClientSessionCache = nil },
		"HelloRetryRequest": func(server, _ *tls.Config) { server.CurvePreferences = []tls.CurveID{tls.CurveP384} },
		"client certificate": func(server, client *tls.Config) {
			server.ClientAuth, client.Certificates = tls.RequireAnyClientCert, server.Certificates
		},
		"certificate in four records": func(server, _ *tls.Config) { server.Certificates[0].OCSPStaple = make([]byte, 3*record.MaxPayload) },
		"ticket in four records": func(server, _ *tls.Config) {
			server.WrapSession = func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
				session.Extra = append(session.Extra, make([]byte, 3*record.MaxPayload))
				return server.EncryptTicket(state, session)
			}
		},
	} {
		for _, tickets := range []bool{true, false} {
			server, client := configs12(t)
			server.MaxVersion, server.SessionTicketsDisabled = tls.VersionTLS13, !tickets
			change(server, client)
			for round := range 2 { // The second one resumes if it can.
				a := meet(t, r, server, client, false, asItIs)
				if _, ours := a.conn.(*TLS); !ours {
					t.Errorf("%s, tickets: %v, round %d: the connection is a %T, want a *TLS", name, tickets, round, a.conn)
				}
				toEndpoint, _ := unwrapConn(meet(t, r, server, client, true, asItIs).conn)
				if toEndpoint.trySwitchToOwnTLS().ownTLS == nil {
					t.Errorf("%s, tickets: %v, round %d: crypto/tls keeps the records to an endpoint", name, tickets, round)
				}
			}
		}
	}
}
