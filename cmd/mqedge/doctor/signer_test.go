package doctor

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/rsasign"
)

func TestTheReportNamesTheRSASigner(t *testing.T) {
	r := Examine(nil, &Host{RSA: rsasign.Status{Signer: "OpenSSL 3.0.19"}})
	if text := r.Text(0); !r.Clean() || !strings.HasSuffix(text, "\nRSA signer: OpenSSL 3.0.19\n") {
		t.Errorf("the report is:\n%s", text)
	}
}

func TestAnUnusableLibcryptoIsAWarning(t *testing.T) {
	r := Examine(nil, &Host{RSA: rsasign.Status{Signer: "Go", Err: errors.New("no such file")}})
	if text := r.Text(0); r.count(Warning) != 1 || !strings.Contains(text, "no such file") {
		t.Errorf("the report is:\n%s", text)
	}
}
