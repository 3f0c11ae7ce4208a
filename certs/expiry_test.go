package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

const day = 24 * time.Hour

// expectConcerns checks the expiries that are not fine. Each text is the beginning of "URGENCY: MESSAGE".
func expectConcerns(t *testing.T, expiries []Expiry, now time.Time, want ...string) {
	t.Helper()
	var got []string
	for _, e := range expiries {
		urgency, message, remedy := e.Check(now)
		if (urgency == Fine) != (remedy == "") {
			t.Errorf("%+v has the urgency %q and the remedy %q", e, urgency, remedy)
		}
		if urgency != Fine {
			got = append(got, fmt.Sprintf("%s: %s", urgency, message))
		}
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// ending describes a certificate that is valid for a year, of which some time is left.
func ending(name string, left time.Duration) x509.Certificate {
	end := time.Now().Add(left)
	return x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: end.Add(-365 * day), NotAfter: end}
}

// renewed returns another certificate for the name and the key of a CA.
func renewed(t *testing.T, issuer, old *ca.CA, left time.Duration) *x509.Certificate {
	t.Helper()
	template := ending(old.Cert.Subject.CommonName, left)
	template.IsCA, template.BasicConstraintsValid = true, true
	return testcert.Sign(t, issuer, template, old.Key.Public())
}

func TestUrgencyDependsOnTheTimeLeftAndTheLifetime(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		what       What
		life, left time.Duration
		want       Urgency
	}{
		{Certificate, 365 * day, 22 * day, Fine},
		{Certificate, 365 * day, 20 * day, Soon},
		{Certificate, 365 * day, 47 * time.Hour, Urgent},
		{Certificate, 365 * day, -900 * day, Urgent},
		{Certificate, 365 * day, 366 * day, Urgent}, // not valid yet
		{Certificate, 45 * day, 15 * day, Fine},     // when ACME renews
		{Certificate, 6 * day, 2 * day, Fine},
		{Certificate, 6 * day, day, Soon},
		{Certificate, day, 8 * time.Hour, Fine},
		{Certificate, day, time.Hour, Urgent},
		{Intermediate, 3650 * day, day, Urgent},
		{CA, 3650 * day, 20 * day, Soon},
		{CA, 3650 * day, 3651 * day, Fine}, // distributed in advance
		{CRL, day, 2 * time.Hour, Fine},
		{CRL, day, time.Hour, Soon},
		{CRL, 7*day + 12*time.Hour, 12 * time.Hour, Fine}, // a weekly list with half a day of overlap
		{CRL, 30 * day, day, Soon},
		{CRL, day, -900 * day, Soon},
	} {
		e := Expiry{What: test.what, NotBefore: now.Add(test.left - test.life), NotAfter: now.Add(test.left)}
		if got, _, _ := e.Check(now); got != test.want {
			t.Errorf("%s with %v of %v left: %q, want %q", test.what, test.left, test.life, got, test.want)
		}
	}
}

func TestAnExpiryNamesItsFileAndAFixedTime(t *testing.T) {
	end := time.Date(2030, 5, 4, 13, 0, 0, 0, time.UTC)
	ca := []Expiry{{What: CA, File: "ca.pem", Subject: "CN=fleet", NotBefore: end.Add(-365 * day), NotAfter: end}}
	expectConcerns(t, ca, end.Add(-day),
		"urgent: the CA CN=fleet in ca.pem expires on 2030-05-04 at 13:00 UTC; from then on, clients with its certificates are refused")
	expectConcerns(t, ca, end.Add(day), "urgent: the CA CN=fleet in ca.pem expired on 2030-05-04 at 13:00 UTC, so clients with its certificates are refused")
}

func TestOnlyWhatPeersMayNeedOfAChainIsReported(t *testing.T) {
	oldRoot := testcert.SignCA(t, nil, ending("old root", -100*day))
	root := testcert.SignCA(t, nil, ending("root", 300*day))
	issuer := testcert.SignCA(t, root, ending("issuer", -100*day))
	leaf := testcert.Sign(t, issuer, ending("edge", 300*day), testcert.NewKey(t).Public())
	current := renewed(t, root, issuer, 300*day)
	for name, test := range map[string]struct {
		chain []*x509.Certificate
		want  []string
	}{
		"expired issuer":          {[]*x509.Certificate{leaf, issuer.Cert}, []string{"urgent: the CA certificate CN=issuer in chain.pem expired"}},
		"renewed issuer":          {[]*x509.Certificate{leaf, issuer.Cert, current}, nil},
		"old cross-signature":     {[]*x509.Certificate{leaf, current, renewed(t, oldRoot, root, -100*day), oldRoot.Cert}, nil},
		"upper CA that will end":  {[]*x509.Certificate{leaf, current, renewed(t, oldRoot, root, 10*day)}, []string{"soon: the CA certificate CN=root"}},
		"upper CA that has ended": {[]*x509.Certificate{leaf, current, renewed(t, oldRoot, root, -day)}, []string{"urgent: the CA certificate CN=root"}},
	} {
		t.Run(name, func(t *testing.T) {
			expectConcerns(t, ChainExpiries("chain.pem", test.chain, false), time.Now(), test.want...)
		})
	}
}

func TestOnlyCAsThatPeersMayNeedAreReported(t *testing.T) {
	root := func(name string, left time.Duration) *ca.CA { return testcert.SignCA(t, nil, ending(name, left)) }
	good, ancient, ends := root("good", 300*day).Cert, root("ancient", -100*day).Cert, root("ends", day)
	var many []*x509.Certificate
	for range maxPrivateCAs {
		many = append(many, root("public", day).Cert)
	}
	for name, test := range map[string]struct {
		cas      []*x509.Certificate
		grace    time.Duration
		upstream bool
		want     []string
	}{
		"one of two ends":        {cas: []*x509.Certificate{good, ends.Cert, ends.Cert}, want: []string{"urgent: the CA CN=ends in ca.pem expires"}},
		"one has just ended":     {cas: []*x509.Certificate{good, root("ended", -day).Cert}, want: []string{"urgent: the CA CN=ended in ca.pem expired"}},
		"one ended long ago":     {cas: []*x509.Certificate{good, ancient}},
		"all ended long ago":     {cas: []*x509.Certificate{ancient, root("older", -200*day).Cert}, want: []string{"urgent: the CA CN=ancient"}},
		"renewed":                {cas: []*x509.Certificate{ends.Cert, renewed(t, ends, ends, 300*day)}},
		"same name, another key": {cas: []*x509.Certificate{ends.Cert, root("ends", 300*day).Cert}, want: []string{"urgent: the CA CN=ends"}},
		"within the grace":       {cas: []*x509.Certificate{ancient}, grace: 200 * day},
		"end of the grace":       {cas: []*x509.Certificate{ancient}, grace: 110 * day, want: []string{"soon: tls.client_expiry_grace for the CA CN=ancient"}},
		"the system's roots":     {cas: append(slices.Clone(many), good), upstream: true},
		"a CA for each device":   {cas: many, want: slices.Repeat([]string{"urgent: the CA CN=public"}, maxExpiriesOfFile)},
	} {
		t.Run(name, func(t *testing.T) {
			expectConcerns(t, CAExpiries("ca.pem", test.cas, test.grace, test.upstream).Relevant(time.Now()), time.Now(), test.want...)
		})
	}
}

func TestOnlyTheLatestCRLOfAValidCAIsReported(t *testing.T) {
	now := time.Now()
	var cas []*x509.Certificate
	keys := map[string]keyID{}
	for name, left := range map[string]time.Duration{"updated": day, "stale": day, "gone": -day, "endless": day} {
		cas = append(cas, testcert.SignCA(t, nil, ending(name, left)).Cert)
		keys[name] = keyIDOf(cas[len(cas)-1])
	}
	list := func(name string, left time.Duration) CRLStatus {
		return CRLStatus{Issuer: "CN=" + name, ThisUpdate: now.Add(left - day), NextUpdate: now.Add(left), signer: keys[name]}
	}
	lists := []CRLStatus{list("updated", day), list("updated", -day), list("stale", -day), list("gone", -day), {Issuer: "CN=endless", signer: keys["endless"]}}
	expectConcerns(t, CRLExpiries("crl.pem", lists, cas, 0), now, "soon: the CRL of CN=stale in crl.pem expired")
}

func TestTheStatusHasTheExpiriesOfAllFiles(t *testing.T) {
	files := newFolder(t)
	root := testcert.SignCA(t, nil, ending("root", 10*day))
	issuer := testcert.SignCA(t, root, ending("issuer", day))
	key := testcert.NewKey(t)
	leaf := testcert.Sign(t, issuer, ending("edge", 300*day), key.Public())
	pair := files.putPair("chain", KeyPair{CertPEM: append(testcert.Encode(leaf), issuer.PEM()...), KeyPEM: testcert.EncodeKey(t, key)})
	cas := files.put("ca.pem", root.PEM())

	listener := open(t, Options{Certificates: []KeyPair{pair}, ClientAuth: Require, ClientCAFile: cas}, nil).Status()
	upstream := must.Value(OpenClient("emqx", ClientOptions{CAFile: cas, CertFile: pair.CertFile, KeyFile: pair.KeyFile}, quiet))(t).Status()
	for _, status := range []Status{listener, upstream} {
		expectConcerns(t, status.Expiries, time.Now(), "urgent: the CA certificate CN=issuer in "+pair.CertFile, "soon: the CA CN=root in "+cas)
		if c := status.Certificates[0]; !c.NotAfter.Equal(leaf.NotAfter) || !c.ChainNotAfter.Equal(issuer.Cert.NotAfter) || c.Urgency != Urgent {
			t.Errorf("%s: %+v", status.Name, c)
		}
	}
	unused := open(t, Options{Certificates: []KeyPair{pair}, ClientCAFile: cas}, nil).Status()
	expectConcerns(t, unused.Expiries, time.Now(), "urgent: the CA certificate CN=issuer")
}

func TestOnlyTheChainForAServerNameCountsAsInvalid(t *testing.T) {
	root := testcert.NewCA(t)
	store := open(t, Options{Certificates: []KeyPair{
		issue(t, root, ca.Leaf{DNSNames: []string{"edge.example"}}),
		issue(t, root, ca.Leaf{DNSNames: []string{"*.old.example"}, NotAfter: time.Now().Add(-time.Hour)}),
	}}, nil)
	for name, want := range map[string]bool{"": false, "edge.example": false, "other.example": false, "a.OLD.example": true} {
		if got := store.Invalid(name, time.Now()); (got != nil) != want {
			t.Errorf("%q: %+v", name, got)
		}
	}
}
