package record

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

var ecdsaSuites12 = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256}

func newConfigs12(t testing.TB, suite uint16) (server, client *tls.Config) {
	t.Helper()
	server, client = newConfigs(t)
	for _, c := range []*tls.Config{server, client} {
		c.MinVersion, c.MaxVersion, c.CipherSuites = tls.VersionTLS12, tls.VersionTLS12, []uint16{suite}
		c.DynamicRecordSizingDisabled = true
	}
	return server, client
}

func TestAStateReplacesCryptoTLSAtEitherEndOfTLS12(t *testing.T) {
	for _, id := range ecdsaSuites12 {
		plain, client := newConfigs12(t, id)
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		mutual := plain.Clone()
		mutual.SessionTicketsDisabled = false
		mutual.ClientAuth = tls.RequireAndVerifyClientCert
		for _, server := range []*tls.Config{plain, mutual} {
			for _, isClient := range []bool{false, true} {
				s, c := handshake(t, server, client)
				own, peer := s, c
				if isClient {
					own, peer = c, s
				}
				end := own.switchRecords(t, isClient, peer, 1)
				for _, n := range []int{1, 200, MaxPayload, 300_000} {
					end.exchange(payload(n))
					end.DropKeys()
				}
				if err := peer.tls.CloseWrite(); err != nil {
					t.Fatal(err)
				}
				if err := end.end(); err != io.EOF {
					t.Fatalf("error %v, want EOF", err)
				}
				end.write(end.CloseNotify(end.Seal(nil, []byte("bye"))))
				if rest, err := io.ReadAll(peer.tls); err != nil || string(rest) != "bye" {
					t.Fatalf("%q and %v", rest, err)
				}
				client.ClientSessionCache = tls.NewLRUClientSessionCache(1) // the key log has nothing of a resumed session
			}
		}
	}
}

// With other nonces than those of crypto/tls, one could be used twice.
func TestTLS12RecordsAreThoseOfCryptoTLS(t *testing.T) {
	for _, id := range ecdsaSuites12 {
		server, client := newConfigs12(t, id)
		far, near := handshake(t, server, client)
		go io.Copy(io.Discard, near.conn.Conn)
		state := far.state(t, false)
		state.SkipWritten(far.conn.sent)
		for _, n := range []int{1, 2, 1000, MaxPayload, MaxPayload + 1, 100_000} {
			far.conn.sent = nil
			if _, err := far.tls.Write(payload(n)); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(far.conn.sent, state.Seal(nil, payload(n))) {
				t.Errorf("%d bytes are sealed differently", n)
			}
		}
		far.conn.sent = nil
		if err := far.tls.CloseWrite(); err != nil || !bytes.Equal(far.conn.sent, state.CloseNotify(nil)) {
			t.Errorf("close_notify differs, %v", err)
		}
	}
}

// FuzzOpen12 has crypto/tls and a State receive the same records.
func FuzzOpen12(f *testing.F) {
	f.Add([]byte("\x17\x05hello\x17\x00\x15\x02\x01\x5a\x17\x03abc\x15\x02\x01\x00"))
	f.Add([]byte("\x17\x05hello\x15\x02\x02\x28"))
	f.Add([]byte("\x14\x01\x01"))
	f.Add(bytes.Repeat([]byte{0x17, 0}, 17))
	server, client := newConfigs12(f, ecdsaSuites12[0])
	testfuzz.Fuzz(f, func(t *testing.T, records []byte) {
		far, near := handshake(t, server, client)
		sender, receiver := near.state(t, true), far.state(t, false)
		sender.SkipWritten(near.conn.sent)
		var stream []byte
		for len(records) >= 2 {
			typ, n := records[0], min(int(records[1]), len(records)-2)
			if typ != typeHandshake { // crypto/tls gives up where a State refuses to renegotiate
				stream = sender.seal12(stream, typ, records[2:2+n])
			}
			records = records[2+n:]
		}
		go func() {
			near.conn.Conn.Write(stream)
			near.conn.Conn.(*net.TCPConn).CloseWrite()
		}()
		want, wantErr := io.ReadAll(far.tls)
		for _, pieces := range append(testfuzz.Splits(stream), [][]byte{stream}) {
			fresh := must.Value(Restore(receiver.Save()))(t)
			var got []byte
			var err error
			var work Work
			for _, piece := range pieces {
				got, err = fresh.Open(got, piece, &work)
			}
			if errors.Is(err, io.EOF) {
				err = nil
			}
			if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
				t.Errorf("received %q and %v in %d pieces, crypto/tls %q and %v", got, err, len(pieces), want, wantErr)
			}
		}
	})
}
