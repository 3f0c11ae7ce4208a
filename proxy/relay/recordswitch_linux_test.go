package relay

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// accepted is the result of a handshake in the relay.
type accepted struct {
	conn  net.Conn
	state tls.ConnectionState
}

// meet performs a handshake between crypto/tls and the relay, whichever of them is the client, exchanges bytes both ways,
// and returns the relay's end. outer may change what crypto/tls sends.
func meet(t *testing.T, r *Relay, server, client *tls.Config, relayIsClient bool, outer func(net.Conn) net.Conn) accepted {
	t.Helper()
	out, in := tcpPair(t)
	t.Cleanup(func() { out.Close(); in.Close() })
	out.SetDeadline(time.Now().Add(patience))
	in.SetDeadline(time.Now().Add(patience))
	c, err := NewConn(in, nil)
	must.Succeed(t, err)
	peer := tls.Client(outer(out), client)
	if relayIsClient {
		peer = tls.Server(outer(out), server)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := io.CopyN(peer, peer, 5)
		ended <- err
	}()
	var a accepted
	if relayIsClient {
		a.conn, err = r.ClientHandshake(c, client)
	} else {
		a.conn, a.state, err = r.Handshake(c, server, nil)
	}
	must.Succeed(t, err)
	_, err = a.conn.Write([]byte("hello"))
	must.Succeed(t, err)
	got := make([]byte, 5)
	if _, err := io.ReadFull(a.conn, got); err != nil || string(got) != "hello" {
		t.Errorf("%q came back, %v", got, err)
	}
	must.Succeed(t, <-ended)
	if relayIsClient {
		a.state = peer.ConnectionState()
	}
	return a
}

func asItIs(c net.Conn) net.Conn { return c }

func TestTLS12RecordsAreSwitchedAlsoInResumedSessions(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	for _, relayIsClient := range []bool{false, true} {
		for _, suite := range []uint16{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
			tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,
		} {
			server, client := configs12(t)
			server.CipherSuites = []uint16{suite}
			for round := range 3 {
				a := meet(t, r, server, client, relayIsClient, asItIs)
				if a.state.DidResume != (round > 0) {
					t.Errorf("suite %s, round %d: resumed: %v", tls.CipherSuiteName(suite), round, a.state.DidResume)
				}
				_, ours := a.conn.(*TLS)
				cbc := suite == tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA
				if ours == cbc {
					t.Errorf("suite %s, round %d, client: %v: the connection is a %T", tls.CipherSuiteName(suite), round, relayIsClient, a.conn)
				}
			}
		}
	}
}

func TestALoopSwitchesTheRecordsOfATLS13Endpoint(t *testing.T) {
	t.Parallel()
	server, client := configs12(t)
	server.MaxVersion = tls.VersionTLS13
	g := newStreamRig(t, variant{loops: 1}, GroupOptions{})
	for round := range 3 {
		outer, inner := tcpPair(t)
		defer outer.Close()
		outer.SetDeadline(time.Now().Add(patience))
		c, err := NewConn(inner, nil)
		must.Succeed(t, err)
		peer := tls.Server(outer, server)
		shaken := make(chan error, 1)
		go func() { shaken <- peer.Handshake() }()
		secure, err := g.relay.ClientHandshake(c, client)
		must.Succeed(t, err)
		must.Succeed(t, <-shaken)
		if resumed := peer.ConnectionState().DidResume; resumed != (round > 0) { // the ticket came after the handshake
			t.Errorf("round %d: resumed: %v", round, resumed)
		}
		_, err = secure.Write([]byte("early"))
		must.Succeed(t, err)
		h := echo()
		must.Succeed(t, g.group.Add(secure, h.begin))
		for i, text := range []string{"early", "one", "two", "three"} {
			if i > 0 {
				_, err = peer.Write([]byte(text))
				must.Succeed(t, err)
			}
			got := make([]byte, len(text))
			if _, err := io.ReadFull(peer, got); err != nil || string(got) != text {
				t.Fatalf("%q came back, %v", got, err)
			}
			g.do(t, func() {
				if ours := h.Stream.(*loopStream).tls.records != nil; ours != (i > 0) {
					t.Errorf("round %d, after %q: switched: %v", round, text, ours)
				}
			})
		}
		must.Succeed(t, peer.CloseWrite())
		wantEnd(t, h, io.EOF)
	}
}

func TestAnEndpointOfTLS13ThatHasAnsweredTheSetupNeedsNoCryptoTLS(t *testing.T) {
	t.Parallel()
	server, clientConfig := configs12(t)
	server.MaxVersion = tls.VersionTLS13
	r := newRelay(t, 1)
	stop := running(t, r)
	defer stop()
	for round := range 3 {
		outer, inner := tcpPair(t)
		defer outer.Close()
		outer.SetDeadline(time.Now().Add(patience))
		u, err := NewConn(inner, nil)
		must.Succeed(t, err)
		peer := tls.Server(outer, server)
		sent := make(chan error, 1)
		go func() {
			_, err := io.WriteString(peer, "connack, and more") // in one record
			sent <- err
		}()
		secure, err := r.ClientHandshake(u, clientConfig)
		must.Succeed(t, err)
		expect(t, secure, "connack")
		must.Succeed(t, <-sent)
		if resumed := peer.ConnectionState().DidResume; resumed != (round > 0) {
			t.Errorf("round %d: resumed: %v", round, resumed)
		}
		device, near := tcpPair(t)
		defer device.Close()
		c, err := NewConn(near, nil)
		must.Succeed(t, err)
		pair, err := r.Add(c, secure, Options{}, func(Result) {})
		must.Succeed(t, err)
		expect(t, device, ", and more")
		r.loops[0].runIn(func() {
			if pair.(*loopPair).sides[upstream].tls.records == nil {
				t.Errorf("round %d: crypto/tls still handles the records", round)
			}
		})
		_, err = io.WriteString(device, "ping")
		must.Succeed(t, err)
		expect(t, peer, "ping")
		_, err = io.WriteString(peer, "pong")
		must.Succeed(t, err)
		expect(t, device, "pong")
	}
}

// A relay without event loops uses the tickets of crypto/tls as they are.
func TestSessionsResumeAcrossRecordLayers(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	portable := newRelay(t, 0)
	defer portable.Close()
	server, client := configs12(t)
	for i, step := range []struct {
		relay         *Relay
		resumed, ours bool
	}{
		{r, false, true},
		{portable, true, false},
		{r, true, true}, // The ticket lacks our entry.
		{r, true, true},
	} {
		a := meet(t, step.relay, server, client, false, asItIs)
		if _, ours := a.conn.(*TLS); ours != step.ours || a.state.DidResume != step.resumed {
			t.Errorf("step %d: resumed: %v, the connection is a %T", i, a.state.DidResume, a.conn)
		}
		cached, _ := client.ClientSessionCache.Get(client.ServerName)
		ticket, _, _ := cached.ResumptionState()
		var fromEntry secrets
		fromEntry.readMasterFrom(must.Value(server.DecryptTicket(ticket, a.state))(t))
		if hasEntry := fromEntry.master != nil; hasEntry != step.ours {
			t.Errorf("step %d: the new ticket has our entry = %v, want %v", i, hasEntry, step.ours)
		}
	}
}

// An upstream keeps its sessions when a reload removes record_layer: go.
func TestAnEndpointsSessionFromGosRecordLayerIsSwitched(t *testing.T) {
	t.Parallel()
	r, std := newRelay(t, 1), newRelay(t, 0)
	defer r.Close()
	defer std.Close()
	server, client := configs12(t)
	meet(t, std, server, client, true, asItIs)
	for round := range 2 {
		a := meet(t, r, server, client, true, asItIs)
		if _, ours := a.conn.(*TLS); !ours || !a.state.DidResume {
			t.Errorf("round %d: resumed = %v with a %T, want true with a *TLS", round, a.state.DidResume, a.conn)
		}
	}
}

func TestAWrongMasterSecretLeavesTheRecordsToCryptoTLS(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	server, client := configs12(t)
	server.WrapSession = func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
		session.Extra = [][]byte{append([]byte(masterEntry), make([]byte, 48)...)}
		return server.EncryptTicket(state, session)
	}
	meet(t, r, server, client, false, asItIs)
	a := meet(t, r, server, client, false, asItIs)
	if _, std := a.conn.(*StdTLS); !std || !a.state.DidResume {
		t.Errorf("resumed = %v with a %T, want true with a *StdTLS", a.state.DidResume, a.conn)
	}
}

// fragmenter splits clear handshake records, which RFC 5246 section 6.2.1 allows.
type fragmenter struct {
	net.Conn
	encrypted bool
}

func (f *fragmenter) Write(p []byte) (int, error) {
	var out []byte
	for rest := p; len(rest) > 0; {
		n := 5 + (int(rest[3])<<8 | int(rest[4]))
		record := rest[:n]
		rest = rest[n:]
		if f.encrypted || record[0] != typeHandshake {
			f.encrypted = f.encrypted || record[0] == typeChangeCipherSpec
			out = append(out, record...)
			continue
		}
		for body := record[5:]; len(body) > 0; {
			n := min(len(body), 7)
			out = append(out, typeHandshake, record[1], record[2], 0, byte(n))
			out, body = append(out, body[:n]...), body[n:]
		}
	}
	if _, err := f.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

func TestRecordsAreSwitchedAfterAHandshakeInSmallRecords(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	for _, relayIsClient := range []bool{false, true} {
		server, client := configs12(t)
		for range 2 {
			a := meet(t, r, server, client, relayIsClient, func(c net.Conn) net.Conn { return &fragmenter{Conn: c} })
			if _, ours := a.conn.(*TLS); !ours {
				t.Errorf("client: %v: the connection is a %T", relayIsClient, a.conn)
			}
		}
	}
}
