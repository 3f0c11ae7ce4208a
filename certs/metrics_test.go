package certs

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestACertificateOfSeveralListenersIsExportedOnce(t *testing.T) {
	shared := CertificateStatus{CertFile: "/etc/shared.pem", NotAfter: time.Now().Add(time.Hour)}
	c := NewCollector(func() (listeners, upstreams []Status) {
		return []Status{
			{Name: "a", Certificates: []CertificateStatus{shared}},
			{Name: "b", Certificates: []CertificateStatus{shared, {NotAfter: time.Now()}}, Error: "no such file"},
		}, []Status{{Name: "b"}}
	})
	if n := testutil.CollectAndCount(c, "mqedge_certificate_expiry_seconds"); n != 2 {
		t.Errorf("%d certificates are exported, want the file and the one in memory", n)
	}
	want := `
# HELP mqedge_certificate_reload_failed 1 if the TLS files of a listener or upstream have changed, and mqedge cannot load the new files. The previous files stay in use.
# TYPE mqedge_certificate_reload_failed gauge
mqedge_certificate_reload_failed{kind="listener",name="a"} 0
mqedge_certificate_reload_failed{kind="listener",name="b"} 1
mqedge_certificate_reload_failed{kind="upstream",name="b"} 0
`
	if err := testutil.CollectAndCompare(c, strings.NewReader(want), "mqedge_certificate_reload_failed"); err != nil {
		t.Error(err)
	}
}

func TestTheEarliestExpiryOfEachKindInAFileIsExported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(what What, file string, left time.Duration) Expiry {
			return Expiry{What: what, File: file, NotAfter: time.Now().Add(left)}
		}
		c := NewCollector(func() (listeners, upstreams []Status) {
			return []Status{
				{Name: "a", Expiries: []Expiry{in(Certificate, "chain.pem", time.Hour), in(Intermediate, "chain.pem", time.Minute), in(CA, "ca.pem", time.Hour)}},
				{Name: "b", Expiries: []Expiry{in(Certificate, "", time.Hour), in(CRL, "crl.pem", -time.Minute)}},
			}, []Status{{Name: "emqx", Expiries: []Expiry{in(CA, "ca.pem", time.Second)}}}
		})
		want := `
# HELP mqedge_tls_expiry_seconds Time until the first of the certificates, intermediates, CAs or CRLs in a file expires. Negative once one of them has expired.
# TYPE mqedge_tls_expiry_seconds gauge
mqedge_tls_expiry_seconds{file="b",kind="certificate"} 3600
mqedge_tls_expiry_seconds{file="ca.pem",kind="ca"} 1
mqedge_tls_expiry_seconds{file="chain.pem",kind="certificate"} 3600
mqedge_tls_expiry_seconds{file="chain.pem",kind="intermediate"} 60
mqedge_tls_expiry_seconds{file="crl.pem",kind="crl"} -60
`
		if err := testutil.CollectAndCompare(c, strings.NewReader(want), "mqedge_tls_expiry_seconds"); err != nil {
			t.Error(err)
		}
	})
}

func TestTheExportedUrgencyGoesByTheLifetime(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		life, left time.Duration
		want       int
	}{
		{6 * day, 3 * day, 0}, {6 * day, day, 1}, {6 * day, time.Hour, 2},
		{90 * day, 30 * day, 0}, {90 * day, 3 * day, 1}, {90 * day, day, 2},
	} {
		now := time.Now()
		expiry := Expiry{What: Certificate, NotBefore: now.Add(c.left - c.life), NotAfter: now.Add(c.left)}
		status := Status{Name: "a"}
		status.addChain(presentedChain{expiries: Expiries{expiry}}, now)
		want := fmt.Sprintf(`
# HELP mqedge_certificate_urgency How urgently a certificate in use, or its chain, needs renewal: 0 if no action is needed, 1 for a warning, and 2 if the expiry is critically close.
# TYPE mqedge_certificate_urgency gauge
mqedge_certificate_urgency{certificate="a"} %d
`, c.want)
		collector := NewCollector(func() (listeners, upstreams []Status) { return []Status{status}, nil })
		if err := testutil.CollectAndCompare(collector, strings.NewReader(want), "mqedge_certificate_urgency"); err != nil {
			t.Errorf("%v of %v left: %v", c.left, c.life, err)
		}
	}
}
