package certs

import (
	"bytes"
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// settled is enough time for a store to notice a change.
const settled = 5 * time.Second

// validFor returns a certificate whose validity begins and ends at the given times from now. A name may be an IP address.
func validFor(t *testing.T, issuer *ca.CA, from, until time.Duration, names ...string) KeyPair {
	template := x509.Certificate{Subject: pkix.Name{CommonName: "edge"}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until)}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	key := testcert.NewKey(t)
	return KeyPair{CertPEM: testcert.Encode(testcert.Sign(t, issuer, template, key.Public())), KeyPEM: testcert.EncodeKey(t, key)}
}

type watchingStore interface {
	Run(context.Context) error
	Status() Status
}

// renewalRig is a running store whose certificate is in files.
type renewalRig struct {
	*folder
	store watchingStore
	log   bytes.Buffer
}

// eachStore runs a test with a listener's store and with an upstream's. The function that it passes starts the store.
func eachStore(t *testing.T, test func(t *testing.T, issuer *ca.CA, startWith func(KeyPair) *renewalRig)) {
	for name, openStore := range map[string]func(KeyPair, *slog.Logger) (watchingStore, error){
		"listener": func(p KeyPair, log *slog.Logger) (watchingStore, error) {
			return Open("mqtts", Options{Certificates: []KeyPair{p}}, nil, log)
		},
		"upstream": func(p KeyPair, log *slog.Logger) (watchingStore, error) {
			return OpenClient("emqx", ClientOptions{CertFile: p.CertFile, KeyFile: p.KeyFile}, log)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, testcert.NewCA(t), func(first KeyPair) *renewalRig {
					r := &renewalRig{folder: newFolder(t)}
					r.store = must.Value(openStore(r.putPair("tls", first), textLog(&r.log)))(t)
					t.Cleanup(start(t, r.store))
					return r
				})
			})
		})
	}
}

func (r *renewalRig) renew(pair KeyPair) {
	r.putPair("tls", pair)
	synctest.Sleep(settled)
}

// want checks the certificate in use, and a part of the status's error. If wantError is "", there must be no error.
func (r *renewalRig) want(inUse KeyPair, wantError string) {
	r.t.Helper()
	status := r.store.Status()
	if got, want := status.Certificates[0].Serial, serialOf(r.t, inUse); got != want {
		r.t.Errorf("serial in use = %s, want %s", got, want)
	}
	if !strings.Contains(status.Error, wantError) || (status.Error == "") != (wantError == "") {
		r.t.Errorf("error = %q, want %q", status.Error, wantError)
	}
}

func TestRenewalToAnExpiredCertificateIsWithheldAndReportedOnce(t *testing.T) {
	eachStore(t, func(t *testing.T, issuer *ca.CA, startWith func(KeyPair) *renewalRig) {
		valid := validFor(t, issuer, 0, time.Hour)
		r := startWith(valid)
		r.renew(validFor(t, issuer, -time.Hour, -time.Minute))
		r.want(valid, "CN=edge in "+r.file("tls.pem")+" expired on 1999-12-31")
		loadedAt := r.store.Status().LoadedAt
		synctest.Sleep(time.Minute)
		if count(&r.log, "ERROR") != 1 || !r.store.Status().LoadedAt.Equal(loadedAt) {
			t.Errorf("want one load and one error, got the log:\n%s", &r.log)
		}
		corrected := validFor(t, issuer, 0, time.Hour)
		r.renew(corrected)
		r.want(corrected, "")
	})
}

func TestRenewalIsUsedOnceItBecomesValid(t *testing.T) {
	eachStore(t, func(t *testing.T, issuer *ca.CA, startWith func(KeyPair) *renewalRig) {
		valid, early := validFor(t, issuer, 0, time.Hour), validFor(t, issuer, time.Minute, time.Hour)
		r := startWith(valid)
		r.renew(early)
		r.want(valid, "is not valid before")
		synctest.Sleep(time.Minute)
		r.want(early, "")
	})
}

func TestRenewalIsUsedOnceTheCertificateInUseExpires(t *testing.T) {
	eachStore(t, func(t *testing.T, issuer *ca.CA, startWith func(KeyPair) *renewalRig) {
		ending, early := validFor(t, issuer, 0, time.Minute), validFor(t, issuer, time.Hour, 2*time.Hour)
		r := startWith(ending)
		r.renew(early)
		r.want(ending, "is not valid before")
		synctest.Sleep(time.Minute)
		r.want(early, "")
	})
}

func TestRenewalIsWithheldOnlyForACAThatEveryPeerNeeds(t *testing.T) {
	eachStore(t, func(t *testing.T, root *ca.CA, startWith func(KeyPair) *renewalRig) {
		expired := testcert.SignCA(t, root, x509.Certificate{
			Subject: pkix.Name{CommonName: "old"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(-time.Minute),
		})
		withExpiredCA := func(issuer *ca.CA) KeyPair {
			pair := validFor(t, issuer, 0, time.Hour)
			pair.CertPEM = append(pair.CertPEM, expired.PEM()...)
			return pair
		}
		r, usable := startWith(validFor(t, root, 0, time.Hour)), withExpiredCA(root)
		r.renew(usable)
		r.want(usable, "")
		r.renew(withExpiredCA(expired))
		r.want(usable, "CN=old")
	})
}

func TestRenewalIsLoggedWithAWarningIfNamesAreLost(t *testing.T) {
	eachStore(t, func(t *testing.T, issuer *ca.CA, startWith func(KeyPair) *renewalRig) {
		r := startWith(validFor(t, issuer, 0, time.Hour, "a.example", "b.test", "192.0.2.1"))
		r.renew(validFor(t, issuer, 0, time.Hour, "*.example", "B.test", "192.0.2.1"))
		if count(&r.log, "WARN") != 0 || !strings.Contains(r.log.String(), `subject="CN=edge" expires=2000-01-01T01:00:00`) {
			t.Errorf("want the subject, the expiry and no warning, got the log:\n%s", &r.log)
		}
		narrower := validFor(t, issuer, 0, time.Hour, "a.example", "b.test")
		r.renew(narrower)
		r.want(narrower, "")
		if count(&r.log, "WARN") != 1 || !strings.Contains(r.log.String(), `lost_names="[*.example 192.0.2.1]"`) {
			t.Errorf("want a warning with the lost names, got the log:\n%s", &r.log)
		}
	})
}

func TestRenewalThatIsWithheldDoesNotHoldBackOtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer, r := testcert.NewCA(t), &renewalRig{folder: newFolder(t)}
		valid, other := validFor(t, issuer, 0, time.Hour), validFor(t, issuer, 0, time.Hour)
		r.store = open(t, Options{
			Certificates: []KeyPair{r.putPair("tls", valid), r.putPair("other", valid)},
			ClientAuth:   Require, ClientCAFile: r.put("ca.pem", issuer.PEM()), ClientCRLFile: r.put("crl.pem", crlOf(t, issuer)),
		}, nil)
		defer start(t, r.store)()
		r.renew(validFor(t, issuer, time.Hour, 2*time.Hour))
		r.put("crl.pem", crlOf(t, issuer, valid))
		r.putPair("other", other)
		synctest.Sleep(settled)
		r.want(valid, "is not valid before")
		if s := r.store.Status(); s.CRLs[0].Entries != 1 || s.Certificates[1].Serial != serialOf(t, other) {
			t.Errorf("status = %+v, want the new CRL and the other new certificate", s)
		}
	})
}

func TestRenewalForNewACMENamesIsWithheldUntilItIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer, r := testcert.NewCA(t), &renewalRig{folder: newFolder(t)}
		interim, early := validFor(t, issuer, 0, time.Hour), validFor(t, issuer, time.Minute, time.Hour)
		awaited := KeyPair{CertFile: r.file("new.pem"), KeyFile: r.file("new.pem"), Awaited: true}
		awaited.Interim = r.put("old.pem", slices.Concat(interim.CertPEM, interim.KeyPEM))
		r.store = open(t, Options{Certificates: []KeyPair{awaited}}, nil)
		defer start(t, r.store)()
		r.put("new.pem", slices.Concat(early.CertPEM, early.KeyPEM))
		synctest.Sleep(settled)
		r.want(interim, "is not valid before")
		synctest.Sleep(time.Minute)
		r.want(early, "")
	})
}

func TestRenewalByAReloadIsNeverWithheld(t *testing.T) {
	issuer, r := testcert.NewCA(t), &renewalRig{folder: newFolder(t)}
	o := Options{Certificates: []KeyPair{r.putPair("tls", validFor(t, issuer, 0, time.Hour, "a.example"))}}
	previous, expired := open(t, o, nil), validFor(t, issuer, -time.Hour, -time.Minute, "b.example")
	r.putPair("tls", expired)
	store := must.Value(Open("mqtts", o, nil, textLog(&r.log)))(t)
	store.Replace(previous)
	r.store = store
	r.want(expired, "")
	if !strings.Contains(r.log.String(), "lost_names=[a.example]") {
		t.Errorf("want a warning with the lost name, got the log:\n%s", &r.log)
	}
}
