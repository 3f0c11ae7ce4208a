package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/certs/acme/pebble"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testselect"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testselect.Of(m, testselect.WholePackage)) }

// alone is an edge without others.
type alone struct{}

func (alone) Claim(context.Context, string) (func(), bool) { return func() {}, true }
func (alone) Answer(string, []Challenge) error             { return nil }
func (alone) Series(string) Series                         { return Series{} }
func (alone) ShareSeries(string, Series)                   {}

// front is the part of an edge that answers the challenges.
type front struct {
	Answers
	http, tls net.Listener
}

func startFront(t *testing.T) *front {
	f := &front{}
	var err error
	f.http, err = net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	f.tls, err = tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		NextProtos: []string{"acme-tls/1"},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return f.Certificate(hello.ServerName), nil
		},
	})
	must.Succeed(t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, ok := f.HTTP(strings.TrimPrefix(r.URL.Path, "/.well-known/acme-challenge/"))
		if !ok {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, answer)
	})}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(f.http) })
	serving.Go(func() {
		for {
			conn, err := f.tls.Accept()
			if err != nil {
				return
			}
			conn.(*tls.Conn).Handshake() // the CA judges the result
			conn.Close()
		}
	})
	t.Cleanup(func() {
		server.Close()
		f.tls.Close()
		serving.Wait()
	})
	return f
}

// authority starts Pebble. The test must not be parallel, because a starting process keeps the sockets open that other tests close.
func (f *front) authority(t *testing.T, accounts map[string]string) *pebble.Authority {
	return pebble.Start(t, pebble.Options{
		Addresses: []string{"127.0.0.1"}, HTTPPort: f.http.Addr().(*net.TCPAddr).Port, TLSPort: f.tls.Addr().(*net.TCPAddr).Port, Accounts: accounts,
	})
}

func options(t *testing.T, a *pebble.Authority, challenge string, names ...string) Options {
	return Options{Names: names, AgreeTerms: true, Directory: a.Directory, CAFile: a.CAFile, Challenges: []string{challenge}, StateDir: filepath.Join(t.TempDir(), "acme")}
}

// run runs a certificate until the end of the test.
func run(t *testing.T, o Options, answers *Answers) *Certificate {
	c := New(o, answers, alone{}, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	return c
}

func (c *Certificate) await(t *testing.T, what string, is func(Status) bool) (s Status) {
	t.Helper()
	testwait.For(t, func() string {
		if s = c.Status(); !is(s) {
			return fmt.Sprintf("not %s: %+v", what, s)
		}
		return ""
	})
	return s
}

func issued(s Status) bool { return s.State == Issued }

func TestACertificateIsObtainedWithEachChallenge(t *testing.T) {
	f := startFront(t)
	a := f.authority(t, nil)
	for _, challenge := range []string{"tls-alpn-01", "http-01"} {
		t.Run(challenge, func(t *testing.T) {
			o := options(t, a, challenge, "mqtt.example.com", "broker.example.com")
			o.Email, o.KeyType = "ops@example.com", RSA2048
			c := run(t, o, &f.Answers)
			s := c.await(t, "issued", issued)
			pair, err := tls.LoadX509KeyPair(s.File, s.File)
			must.Succeed(t, err)
			for _, name := range o.Names {
				must.Succeed(t, pair.Leaf.VerifyHostname(name))
			}
			if _, rsa := pair.PrivateKey.(interface{ Size() int }); !rsa {
				t.Errorf("the key is %T", pair.PrivateKey)
			}
			if s.RenewAt.Before(pair.Leaf.NotBefore) || s.RenewAt.After(pair.Leaf.NotAfter) {
				c.await(t, "to be renewed before it expires", func(s Status) bool { return s.RenewAt.After(pair.Leaf.NotBefore) })
			}
			files, err := os.ReadDir(o.StateDir)
			must.Succeed(t, err)
			for _, file := range files {
				if info, err := file.Info(); err != nil || info.Mode().Perm() != 0o600 {
					t.Errorf("%s has mode %v, %v", file.Name(), info.Mode(), err)
				}
			}
			if len(files) != 4 { // the certificate, the recent orders, the account and the lock
				t.Errorf("files are left: %v", files)
			}
		})
	}
}

func TestTheAuthorityDecidesWhenToRenew(t *testing.T) {
	f := startFront(t)
	a := f.authority(t, nil)
	c := run(t, options(t, a, "http-01", "mqtt.example.com"), &f.Answers)
	first := c.await(t, "issued", issued)
	before := c.bundle().leaf
	a.WantsRenewal(before)
	c.Retry()
	c.await(t, "renewed", func(s Status) bool { return s.Expires.After(first.Expires) })
	if c.bundle().leaf.SerialNumber.Cmp(before.SerialNumber) == 0 {
		t.Error("it is the same certificate")
	}
}

func TestAnExternalAccountIsBound(t *testing.T) {
	const key = "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12WAA"
	f := startFront(t)
	a := f.authority(t, map[string]string{"customer": key})
	o := options(t, a, "http-01", "mqtt.example.com")
	without := run(t, o, &f.Answers)
	s := without.await(t, "refused", func(s Status) bool { return s.Error != "" })
	if !strings.Contains(s.Error, "the CA reports") || !strings.Contains(s.Error, "externalAccountRequired") || s.NextTry.IsZero() {
		t.Errorf("%+v", s)
	}
	o.KeyID, o.MACKey, o.StateDir = "customer", key+"==", t.TempDir() // some authorities show it with padding
	run(t, o, &f.Answers).await(t, "issued", issued)
}

func TestLongAnOrderIsRepeatedWhenTheAuthorityIsBack(t *testing.T) {
	f := startFront(t)
	a := f.authority(t, nil)
	a.Stop()
	c := run(t, options(t, a, "tls-alpn-01", "mqtt.example.com"), &f.Answers)
	s := c.await(t, "failed", func(s Status) bool { return s.Error != "" })
	if !strings.Contains(s.Error, "cannot reach the CA at "+a.Directory) || s.State != Missing {
		t.Errorf("%+v", s)
	}
	a.Run()
	c.Retry()
	if s = c.await(t, "issued", issued); s.Error != "" || s.Failures == 0 {
		t.Errorf("%+v", s)
	}
}

// Two processes share a folder: the CA asks the one that has not ordered, too.
func TestEdgesWithACommonFolderOrderOnceAndAnswerForEachOther(t *testing.T) {
	f, other := startFront(t), &Answers{}
	a := f.authority(t, nil)
	o := options(t, a, "tls-alpn-01", "mqtt.example.com")
	release, ok, err := lock(o.StateDir) // so that the edge whose answers the CA does not see is the first
	if must.Succeed(t, err); !ok {
		t.Fatal("the folder is locked")
	}
	asked := run(t, o, &f.Answers)
	orders := New(o, other, alone{}, slog.New(slog.DiscardHandler))
	if _, ok, err := lock(o.StateDir); ok || err != nil {
		t.Fatalf("it is locked twice: %v", err)
	}
	made, err := newOrder(orders).obtain(t.Context(), nil)
	must.Succeed(t, err)
	must.Succeed(t, orders.install(made))
	release()
	if s := asked.await(t, "issued", issued); s.Orders != 0 {
		t.Errorf("both have ordered: %+v", s)
	}
}

func TestTheOrderOfNamesDoesNotMakeAnotherCertificate(t *testing.T) {
	a, b := Options{Names: []string{"a.example", "b.example"}}, Options{Names: []string{"b.example", "a.example"}}
	if a.ID() != b.ID() {
		t.Errorf("%s and %s", a.ID(), b.ID())
	}
}
