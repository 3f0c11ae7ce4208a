package terminal

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/edge/admin"
)

func TestACertificateExpiresWithTheEarliestOfItsChain(t *testing.T) {
	p := page{width: 200}
	chain := certs.CertificateStatus{CertFile: "chain.pem", NotAfter: noon.AddDate(1, 0, 0), ChainNotAfter: noon.AddDate(0, 0, 3)}
	p.certificates([]admin.Certificate{{CertificateStatus: chain}}, noon)
	if got := p.text.String(); !strings.Contains(got, "in 3 days") || !strings.Contains(got, "a CA certificate in the file expires before") {
		t.Error(got)
	}
}
