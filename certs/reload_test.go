package certs

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/internal/watch"
)

// start runs a store until the function it returns is called.
func start(t testing.TB, store interface{ Run(context.Context) error }) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- store.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	}
}

// publish is how the kubelet writes a volume: a new folder, and one rename that makes ..data lead there.
func publish(f *folder, version string, pair KeyPair) {
	f.t.Helper()
	check := func(err error) {
		f.t.Helper()
		if err != nil {
			f.t.Fatal(err)
		}
	}
	old, _ := os.Readlink(f.file("..data"))
	check(os.Mkdir(f.file(version), 0o755))
	f.put(version+"/tls.crt", pair.CertPEM)
	f.put(version+"/tls.key", pair.KeyPEM)
	check(os.Symlink(version, f.file("..data_tmp")))
	check(os.Rename(f.file("..data_tmp"), f.file("..data")))
	if old != "" {
		check(os.RemoveAll(f.file(old)))
		return
	}
	check(os.Symlink("..data/tls.crt", f.file("tls.crt")))
	check(os.Symlink("..data/tls.key", f.file("tls.key")))
}

func TestAKubernetesSymlinkSwapReachesNewHandshakesAndNoLiveConnection(t *testing.T) {
	authority := testcert.NewCA(t)
	before := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	after := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
	files := newFolder(t)
	publish(files, "..2026_1", before)
	store := open(t, Options{Certificates: []KeyPair{{CertFile: files.file("tls.crt"), KeyFile: files.file("tls.key")}}}, nil)
	store.pollInterval = 5 * time.Millisecond
	defer start(t, store)()

	config := store.ServerConfig()
	live := connect(t, config, client(t, authority, KeyPair{})).ok(t)
	if live.shown() != serialOf(t, before) {
		t.Fatal("not the first certificate")
	}
	publish(files, "..2026_2", after)
	testwait.Until(t, "the new certificate is shown", func() bool {
		return connect(t, config, client(t, authority, KeyPair{})).ok(t).shown() == serialOf(t, after)
	})

	for _, way := range []struct{ from, to *tls.Conn }{{live.client, live.server}, {live.server, live.client}} {
		if _, err := way.from.Write([]byte("still here")); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 10)
		if _, err := io.ReadFull(way.to, got); err != nil || string(got) != "still here" {
			t.Errorf("the live connection got %q, %v", got, err)
		}
	}
}

func TestATornStateKeepsTheOldCertificateUntilTheKeyFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := testcert.NewCA(t)
		before := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
		after := issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})
		files := newFolder(t)
		var log bytes.Buffer
		store := must.Value(Open("mqtts", Options{Certificates: []KeyPair{files.putPair("tls", before)}}, nil, textLog(&log)))(t)
		loadedAt := store.Status().LoadedAt
		defer start(t, store)()

		files.put("tls.pem", after.CertPEM)
		synctest.Sleep(10 * time.Second)
		status := store.Status()
		if status.Certificates[0].Serial != serialOf(t, before) || !strings.Contains(status.Error, files.file("tls.key")) ||
			!strings.Contains(status.Error, "is not the key of") || !status.LoadedAt.Equal(loadedAt) {
			t.Errorf("torn: %+v", status)
		}
		if since := time.Since(status.ErrorSince); since < 5*time.Second || since > 10*time.Second {
			t.Errorf("broken since %s", since)
		}
		if count(&log, "ERROR") != 1 || !strings.Contains(log.String(), files.file("tls.key")) {
			t.Errorf("log: %s", log.String())
		}

		files.put("tls.key", after.KeyPEM)
		synctest.Sleep(2 * time.Second)
		status = store.Status()
		if status.Certificates[0].Serial != serialOf(t, after) || status.Error != "" || !status.ErrorSince.IsZero() || status.LoadedAt.Equal(loadedAt) {
			t.Errorf("whole: %+v", status)
		}
		if count(&log, "ERROR") != 1 || count(&log, "INFO") != 2 || !strings.Contains(log.String(), "valid again") {
			t.Errorf("log: %s", log.String())
		}
	})
}

func TestBrokenFilesOfAnyKindKeepTheOldAndHealWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMutual(t)
		m.o.Certificates = []KeyPair{m.putPair("tls", m.o.Certificates[0])}
		foreign := crlOf(t, testcert.NewCA(t))
		var log bytes.Buffer
		store := must.Value(Open("mqtts", m.o, nil, textLog(&log)))(t)
		loaded := store.Status().LoadedAt
		defer start(t, store)()

		for i, test := range []struct {
			name   string
			broken []byte // nil: removed
		}{
			{"tls.pem", []byte("garbage")},
			{"tls.key", nil},
			{"ca.pem", []byte{}},
			{"crl.pem", foreign},
			{"crl.pem", []byte("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n")},
		} {
			good := must.Value(os.ReadFile(m.file(test.name)))(t)
			if test.broken == nil {
				os.Remove(m.file(test.name))
			} else {
				m.put(test.name, test.broken)
			}
			synctest.Sleep(3 * time.Minute) // tried again meanwhile, and not logged again
			if store.Status().LoadedAt != loaded || !strings.Contains(store.Status().Error, m.file(test.name)) {
				t.Errorf("%s: %s", test.name, store.Status().Error)
			}
			if count(&log, "ERROR") != i+1 {
				t.Errorf("%s: log: %s", test.name, log.String())
			}
			m.put(test.name, good)
			synctest.Sleep(2 * time.Second)
			if store.Status().LoadedAt == loaded || store.Status().Error != "" {
				t.Errorf("%s: not healed: %s", test.name, store.Status().Error)
			}
			loaded = store.Status().LoadedAt
		}
	})
}

func TestAFileThatIsWrittenWithPausesIsInUseOnceItIsCompleteAndNoErrorIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMutual(t)
		var log bytes.Buffer
		store := must.Value(Open("mqtts", m.o, nil, textLog(&log)))(t)
		loaded := store.Status().LoadedAt
		defer start(t, store)()
		list := crlOf(t, m.authority, m.device)
		for _, part := range []int{0, 100, 300} {
			m.put("crl.pem", list[:part])
			synctest.Sleep(watch.RetryInterval)
			if store.Status().LoadedAt != loaded || store.Status().Error != "" {
				t.Fatalf("after %d bytes: %s", part, store.Status().Error)
			}
		}
		m.put("crl.pem", list)
		synctest.Sleep(2 * watch.PollInterval)
		if store.Status().CRLs[0].Entries != 1 || count(&log, "ERROR") != 0 {
			t.Errorf("%+v\nlog: %s", store.Status(), log.String())
		}
	})
}

func TestAStoreThatReplacesOneWithAnotherCRLWarns(t *testing.T) {
	m, second := newMutual(t), testcert.NewCA(t)
	lost := issue(t, second, ca.Leaf{CommonName: "lost device", Client: true})
	m.put("ca.pem", slices.Concat(m.authority.PEM(), second.PEM()))
	first, other := crlOf(t, m.authority), crlOf(t, second, lost)
	m.put("crl.pem", slices.Concat(first, other))
	before := open(t, m.o, nil)
	for name, c := range map[string]struct {
		crl      []byte
		warnings int
	}{"whole": {slices.Concat(other, first), 0}, "cut": {first, 1}} {
		var log bytes.Buffer
		m.put("crl.pem", c.crl)
		store := must.Value(Open("mqtts", m.o, nil, textLog(&log)))(t)
		store.Replace(nil)
		store.Replace(before)
		if n := count(&log, "WARN"); n != c.warnings {
			t.Errorf("%s: %d warnings, want %d: %s", name, n, c.warnings, log.String())
		}
	}
}

func TestACRLFileThatLostTheListOfATrustedCAIsNotTakenByARunningStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, second := newMutual(t), testcert.NewCA(t)
		lost := issue(t, second, ca.Leaf{CommonName: "lost device", Client: true})
		m.put("ca.pem", slices.Concat(m.authority.PEM(), second.PEM()))
		first, other := crlOf(t, m.authority), crlOf(t, second, lost)
		m.put("crl.pem", slices.Concat(first, other))
		store := open(t, m.o, nil)
		defer start(t, store)()
		wait := func() { <-time.After(watch.RetryInterval + 2*time.Second); synctest.Wait() }

		m.put("crl.pem", first)
		wait()
		if status := store.Status(); len(status.CRLs) != 2 || !strings.Contains(status.Error, "no longer contains the CRL of "+second.Cert.Subject.String()) {
			t.Errorf("the CA is still trusted: %+v", status)
		}
		m.put("ca.pem", m.authority.PEM())
		wait()
		if status := store.Status(); len(status.CRLs) != 1 || status.Error != "" {
			t.Errorf("the CA has gone as well: %+v", status)
		}
		open(t, m.o, nil) // which a reload does
	})
}

func TestStatusTellsWhatIsInUseInPlainJSON(t *testing.T) {
	m := newMutual(t)
	pair := issue(t, m.authority, ca.Leaf{CommonName: "edge", DNSNames: []string{"edge.example", "*.edge.example"}, RSA: true})
	m.o.Certificates = append([]KeyPair{m.putPair("tls", pair)}, m.o.Certificates...)
	status := open(t, m.o, nil).Status()
	leaf := pairOf(t, pair).Leaf
	cert := status.Certificates[0]
	if cert.CertFile != m.file("tls.pem") || cert.KeyFile != m.file("tls.key") || cert.Subject != "CN=edge" ||
		cert.Issuer != m.authority.Cert.Subject.String() || cert.KeyType != "RSA 2048" || !cert.NotAfter.Equal(leaf.NotAfter) {
		t.Errorf("%+v", cert)
	}
	if status.Certificates[1].KeyType != "ECDSA P-256" || status.Certificates[1].CertFile != "" || status.CAs != 1 || len(status.CRLs) != 1 {
		t.Errorf("%+v", status)
	}
	text := string(must.Value(json.Marshal(status))(t))
	for _, want := range []string{`"name":"mqtts"`, `"names":["edge.example","*.edge.example"]`, `"cas":1`, `"error":""`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s lacks %s", text, want)
		}
	}
	if strings.Contains(text, "error_since") || strings.Contains(text, "null") {
		t.Error(text)
	}
}
