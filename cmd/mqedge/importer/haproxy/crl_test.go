package haproxy

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestAMissingCRLIsNotLooserIfHAProxyIgnoresIt(t *testing.T) {
	listed, other := testcert.NewCA(t), testcert.NewCA(t)
	cas, crl := fileWith(t, string(listed.PEM())+string(other.PEM())), fileWith(t, string(must.Value(listed.CRL())(t)))
	const text = "listen mqtts\n bind :8883 ssl crt a.pem verify required ca-file %s crl-file %s %s\n server a 10.0.0.1:1883\n"
	for options, want := range map[string]string{
		"ca-ignore-err 3 crt-ignore-err 10,3":                           "!has no CRL",
		"ca-ignore-err all crt-ignore-err X509_V_ERR_UNABLE_TO_GET_CRL": "!has no CRL",
		"ca-ignore-err 3 crt-ignore-err 23":                             "has no CRL",
		"crt-ignore-err 3":                                              "has no CRL",
	} {
		wantImport(t, fmt.Sprintf(text, cas, crl, options), want)
	}
}
