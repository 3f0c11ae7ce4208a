package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestLongLaterCRLsApplyToTheChainsOfFullAndResumedHandshakes(t *testing.T) {
	large, server, files := newLargeChain(t), testcert.NewCA(t), newFolder(t)
	base := Options{
		Certificates:  []KeyPair{issue(t, server, ca.Leaf{DNSNames: []string{"edge.example"}})},
		ClientAuth:    Require,
		ClientCRLFile: files.put("crl.pem", crlOf(t, large.root)),
	}
	root, both := files.put("root.pem", large.root.PEM()), files.put("both.pem", slices.Concat(large.root.PEM(), large.below.PEM()))
	revoking := func(by *ca.CA, serial int64) *Store {
		o := base
		o.ClientCAFile, o.ClientCRLFile = both, files.put("later.pem", must.Value(by.CRL(big.NewInt(serial)))(t))
		return open(t, o, nil)
	}
	device, itsCA, other := revoking(large.below, 3), revoking(large.root, 2), revoking(large.root, 3)
	eachVersion(t, func(t *testing.T, version uint16) {
		for _, grace := range []time.Duration{0, time.Hour} { // With a grace, crypto/tls does not verify.
			o := base
			o.ClientCAFile, o.ExpiryGrace = root, grace
			store, config := open(t, o, nil), resuming(t, server, large.device, version)
			for _, resumed := range []bool{false, true} {
				state := connect(t, store.ServerConfig(), config).ok(t).server.ConnectionState()
				chains := must.Value(store.Chains(state))(t).Save().Restore()
				got := []bool{state.DidResume, store.Revoked(chains), other.Revoked(chains), device.Revoked(chains), itsCA.Revoked(chains)}
				if want := []bool{resumed, false, false, true, true}; !slices.Equal(got, want) {
					t.Errorf("grace %v: got %v, want %v", grace, got, want)
				}
				keyless := (&SavedChains{Serial: chains.Save().Serial, Issuer: chains.Save().Issuer}).Restore()
				if other.Revoked(keyless) || !device.Revoked(keyless) || !itsCA.Revoked(keyless) {
					t.Errorf("grace %v: the CRLs do not apply to chains without keys", grace)
				}
			}
		}
	})
}

func TestLaterSettingsApplyToEarlierHandshakes(t *testing.T) {
	a, b, server, files := newTenant(t), newTenant(t), testcert.NewCA(t), newFolder(t)
	with := func(auth ClientAuth, cas ...*ca.CA) *Store {
		var all []byte
		for _, one := range cas {
			all = append(all, one.PEM()...)
		}
		return open(t, Options{
			Certificates: []KeyPair{issue(t, server, ca.Leaf{DNSNames: []string{"edge.example"}})}, ClientAuth: auth, ClientCAFile: files.put("cas.pem", all),
		}, nil)
	}
	before := with(Request, a.root, b.root)
	state := connect(t, before.ServerConfig(), client(t, server, a.device)).ok(t).server.ConnectionState()
	saved := must.Value(before.Chains(state))(t).Save()
	device := Handshake{tls.VersionTLS13, true, saved.Restore()}
	saved.Keys = nil
	for name, test := range map[string]struct {
		store *Store
		h     Handshake
		want  error
	}{
		"another CA is removed":         {with(Require, a.root), device, nil},
		"the issuer replaces the root":  {with(Require, a.issuer), device, nil},
		"only namesakes stay":           {with(Request, b.root, b.issuer), device, errRemovedCA},
		"certificates no longer count":  {with(None, b.root), device, nil},
		"the keys are unknown":          {with(Require, b.root), Handshake{tls.VersionTLS13, true, saved.Restore()}, nil},
		"the chains are unknown":        {with(Require, b.root), Handshake{tls.VersionTLS13, true, nil}, nil},
		"certificates are optional":     {before, Handshake{Version: tls.VersionTLS12}, nil},
		"certificates are now required": {with(Require, a.root), Handshake{Version: tls.VersionTLS12}, errWithoutCertificate},
		"the minimum version has risen": {before, Handshake{Version: tls.VersionTLS11}, errOldVersion},
		"the listener did not have TLS": {before, Handshake{}, errWithoutTLS},
	} {
		if err := test.store.Admits(test.h); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
	}
}

// BenchmarkRevoked reports the time to check one open connection, and the memory that it keeps for that.
func BenchmarkRevoked(b *testing.B) {
	root, files := testcert.NewCA(b), newFolder(b)
	pair := issue(b, root, ca.Leaf{Client: true})
	store := open(b, Options{
		Certificates: []KeyPair{pair}, ClientAuth: Require, ClientCAFile: files.put("ca.pem", root.PEM()), ClientCRLFile: files.put("crl.pem", crlOf(b, root)),
	}, nil)
	leaf := pairOf(b, pair).Leaf
	leaf.SerialNumber = new(big.Int).Lsh(big.NewInt(1), 158) // 20 bytes, the maximum of RFC 5280
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	all := make([]*Chains, 100_000)
	before := heap()
	for i := range all {
		all[i] = must.Value(encodeChains([][]*x509.Certificate{{leaf, root.Cert}}))(b)
	}
	kept := (heap() - before) / float64(len(all))
	for b.Loop() {
		store.Revoked(all[0])
	}
	b.ReportMetric(kept, "kept-B/conn")
}
