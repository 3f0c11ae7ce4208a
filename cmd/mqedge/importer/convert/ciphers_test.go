package convert

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestCipherStringsMeanWhatTheyMeanToOpenSSL(t *testing.T) {
	openssl := testneed.Program(t, "openssl")
	available := suitesOfHost(t, openssl, "ALL:COMPLEMENTOFALL:@SECLEVEL=0") // Some builds lack whole families, such as DHE.
	if len(available) == 0 {
		t.Fatal("openssl lists no suites")
	}
	for _, text := range []string{
		"HIGH:!aNULL:!MD5", "HIGH:!aNULL:!kRSA", "ALL", "DEFAULT", "AES128-SHA", "ECDHE-RSA-AES128-GCM-SHA256:AES256-SHA", "ECDH+AESGCM:DH+AESGCM:!aNULL:!MD5",
		"EECDH+AESGCM:EDH+AESGCM:AES256+EECDH:AES256+EDH", "HIGH:-AES128:AES128-SHA", "HIGH:!AES128:AES128-SHA:!aNULL", "RSA+AES !SHA256", "ALL:!SHA1:!kRSA", "HIGH:+SHA1",
		"TLSv1.2:!aNULL", "aRSA+SHA1,AES256-GCM-SHA384", "ECDHE-ECDSA-AES128-SHA256", "AES:!ECDSA:!RSA", "CHACHA20:@STRENGTH:AES256-SHA256:SSLv3", "aECDSA+SHA256:kRSA+AESGCM",
		"ALL:!EXPORT:!LOW:!aNULL:!eNULL:!SSLv2", "ECDHE:!COMPLEMENTOFDEFAULT", "DEFAULT:@SECLEVEL=0",
		"DEFAULT@SECLEVEL=3", "@SECLEVEL=4:HIGH", "HIGH:!CBC", "TLSv1.0:AESCCM8", "COMPLEMENTOFDEFAULT", "DH:!CAMELLIA:!ARIAGCM", "SHA384:CAMELLIA128",
	} {
		var got []string
		for _, suite := range selectSuites(text) {
			isAvailable := func(entry string) bool { return strings.HasPrefix(entry, suite.name+" ") }
			if slices.ContainsFunc(available, isAvailable) {
				got = append(got, fmt.Sprint(suite.name, " ", suite.id))
			}
		}
		slices.Sort(got)
		if want := suitesOfHost(t, openssl, text); !slices.Equal(got, want) {
			t.Errorf("%s\ngot  %v\nwant %v", text, got, want)
		}
	}
}

// suitesOfHost returns the name and the id of each suite that OpenSSL selects with a cipher string, in order.
func suitesOfHost(t *testing.T, openssl, text string) []string {
	t.Helper()
	out, err := exec.Command(openssl, "ciphers", "-s", "-tls1_2", "-stdname", text).CombinedOutput()
	selectsNothing := strings.Contains(string(out), "no cipher match")
	if err != nil && !selectsNothing {
		t.Fatalf("%s: %v\n%s", text, err, out)
	}
	var suites []string
	for line := range strings.Lines(string(out)) { // IANA-NAME - NAME VERSION Kx=… Au=…
		f := strings.Fields(line)
		usesCertificate := len(f) > 5 && (f[5] == "Au=RSA" || f[5] == "Au=ECDSA")
		if usesCertificate && !irregular(f[2]) {
			suites = append(suites, fmt.Sprint(f[2], " ", suiteID(f[0])))
		}
	}
	slices.Sort(suites)
	return suites
}

// irregular reports whether the table leaves a suite out, or its classes depend on the version of OpenSSL. mqedge supports none of these.
func irregular(name string) bool {
	return strings.HasPrefix(name, "ECDHE-ARIA") || strings.HasSuffix(name, "CCM8") || strings.Contains(name, "SEED") || strings.Contains(name, "PSK")
}
