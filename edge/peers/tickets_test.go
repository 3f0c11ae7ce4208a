package peers

import (
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func secretRecord(period int64, owner string, stamp uint64) records.Record {
	return records.Record{Key: strconv.FormatInt(period, 10) + " " + owner, Value: make([]byte, 32), Owner: owner, Stamp: stamp}
}

func TestSecretsAreMadeForThisPeriodAndEarlyForTheNext(t *testing.T) {
	now := certs.PeriodStart(1000)
	for _, c := range []struct {
		known []records.Record
		at    time.Duration
		want  []int64
	}{
		{nil, 0, []int64{1000}},
		{nil, 6*time.Hour + 1, []int64{1000, 1001}},
		{[]records.Record{secretRecord(1000, "a", 1)}, 6 * time.Hour, nil},
		{[]records.Record{secretRecord(1000, "a", 1)}, 7 * time.Hour, []int64{1001}},
		{[]records.Record{secretRecord(1000, "a", 1), secretRecord(1001, "b", 2)}, 12 * time.Hour, nil},
		{[]records.Record{{Key: "1000 a", Value: []byte("short")}, {Key: "x", Value: make([]byte, 32)}, {Value: make([]byte, 32)}}, 0, []int64{1000}},
	} {
		if got := missingSecrets(c.known, now.Add(c.at)); !slices.Equal(got, c.want) {
			t.Errorf("%v into the period, knowing %v: %v, want %v", c.at, c.known, got, c.want)
		}
	}
}

func TestAllEdgesWriteWithTheOldestSecret(t *testing.T) {
	first, second := secretRecord(7, "z~1", 1), secretRecord(7, "a~1", 2)
	first.Value[0], second.Value[0] = 1, 2
	for _, list := range [][]records.Record{{first, second}, {second, first}} {
		if got := decodeSecrets(list); len(got) != 2 || got[0].Value[0] != 1 {
			t.Errorf("%v", got)
		}
	}
}

// resumesAtAnotherEdge reports whether two listeners with these secrets accept each other's session tickets.
func resumesAtAnotherEdge(t *testing.T, secrets *certs.SharedSecrets) (resumed bool) {
	t.Helper()
	root := testcert.NewCA(t)
	cert, key := testcert.PEM(t, root, testcert.Loopback())
	options := certs.Options{Certificates: []certs.KeyPair{{CertPEM: cert, KeyPEM: key}}}
	config := &tls.Config{
		RootCAs: testcert.Pool(root), ServerName: "127.0.0.1", ClientSessionCache: tls.NewLRUClientSessionCache(1),
		MaxVersion: tls.VersionTLS12, // The ticket is then part of the handshake.
	}
	for range 2 {
		store := must.Value(certs.Open("mqtts", options, certs.NewSharedTickets("mqtts", secrets), slog.New(slog.DiscardHandler)))(t)
		clientEnd, serverEnd := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- tls.Server(serverEnd, store.ServerConfig()).Handshake() }()
		client := tls.Client(clientEnd, config)
		must.Succeed(t, client.Handshake())
		must.Succeed(t, <-served)
		resumed = client.ConnectionState().DidResume
	}
	return resumed
}

func FuzzSharedSecrets(f *testing.F) {
	f.Add("41234 edge~1", make([]byte, 32))
	f.Add("-1", []byte{})
	testfuzz.Fuzz(f, func(t *testing.T, key string, value []byte) {
		list := []records.Record{{Key: key, Value: value}}
		if len(decodeSecrets(list)) > 0 && len(value) != 32 {
			t.Errorf("a secret of %d bytes", len(value))
		}
		missingSecrets(list, time.Unix(1e9, 0))
	})
}
