package convert

import (
	"crypto/tls"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/testneed"
)

func TestCipherStringsMeanWhatTheyMeanToOpenSSL(t *testing.T) {
	openssl := testneed.Program(t, "openssl")
	for _, text := range []string{
		"HIGH:!aNULL:!MD5", "HIGH:!aNULL:!kRSA", "ALL", "DEFAULT", "AES128-SHA", "ECDHE-RSA-AES128-GCM-SHA256:AES256-SHA", "ECDH+AESGCM:DH+AESGCM:!aNULL:!MD5",
		"EECDH+AESGCM:EDH+AESGCM:AES256+EECDH:AES256+EDH", "HIGH:-AES128:AES128-SHA", "HIGH:!AES128:AES128-SHA:!aNULL", "RSA+AES !SHA256", "ALL:!SHA1:!kRSA", "HIGH:+SHA1",
		"TLSv1.2:!aNULL", "aRSA+SHA1,AES256-GCM-SHA384", "ECDHE-ECDSA-AES128-SHA256", "AES:!ECDSA:!RSA", "CHACHA20:@STRENGTH:AES256-SHA256:SSLv3", "aECDSA+SHA256:kRSA+AESGCM",
		"ALL:!EXPORT:!LOW:!aNULL:!eNULL:!SSLv2", "ECDHE:!COMPLEMENTOFDEFAULT", "DEFAULT:@SECLEVEL=0",
	} {
		out, err := exec.Command(openssl, "ciphers", "-stdname", text).Output()
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var want []string
		for _, suite := range tls.InsecureCipherSuites() {
			if strings.Contains(string(out), suite.Name+" ") {
				want = append(want, suite.Name)
			}
		}
		slices.Sort(want)
		if got := slices.Sorted(slices.Values(insecureSuites(text))); !slices.Equal(got, want) {
			t.Errorf("%s\ngot  %v\nwant %v", text, got, want)
		}
	}
}
