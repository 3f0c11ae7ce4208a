package certs

import (
	"strings"
	"testing"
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
# HELP mqedge_certificate_reload_failed 1 while the changed TLS files of a listener or upstream cannot be loaded. The previous files stay in use.
# TYPE mqedge_certificate_reload_failed gauge
mqedge_certificate_reload_failed{kind="listener",name="a"} 0
mqedge_certificate_reload_failed{kind="listener",name="b"} 1
mqedge_certificate_reload_failed{kind="upstream",name="b"} 0
`
	if err := testutil.CollectAndCompare(c, strings.NewReader(want), "mqedge_certificate_reload_failed"); err != nil {
		t.Error(err)
	}
}
