package convert

import (
	"fmt"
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
		"DEFAULT@SECLEVEL=3", "@SECLEVEL=4:HIGH", "HIGH:!CBC", "TLSv1.0:AESCCM8", "COMPLEMENTOFDEFAULT", "DH:!CAMELLIA:!ARIAGCM", "SHA384:CAMELLIA128",
	} {
		out, err := exec.Command(openssl, "ciphers", "-s", "-tls1_2", "-stdname", text).Output()
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var got, want []string
		for line := range strings.Lines(string(out)) { // IANA-NAME - NAME VERSION Kx=… Au=…
			if f := strings.Fields(line); len(f) > 5 && (f[5] == "Au=RSA" || f[5] == "Au=ECDSA") && !irregular(f[2]) {
				want = append(want, fmt.Sprint(f[2], " ", suiteID(f[0])))
			}
		}
		for _, suite := range selectSuites(text) {
			if !irregular(suite.name) {
				got = append(got, fmt.Sprint(suite.name, " ", suite.id))
			}
		}
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("%s\ngot  %v\nwant %v", text, got, slices.Sorted(slices.Values(want)))
		}
	}
}

// irregular reports whether the table leaves a suite out, or its classes depend on the version of OpenSSL. mqedge supports none of these.
func irregular(name string) bool {
	return strings.HasPrefix(name, "ECDHE-ARIA") || strings.HasSuffix(name, "CCM8") || strings.Contains(name, "SEED") || strings.Contains(name, "PSK")
}
