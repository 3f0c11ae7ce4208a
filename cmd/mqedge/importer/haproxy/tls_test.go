package haproxy

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func tlsListenWith(global, options string) string {
	return "global\n " + global + "\ndefaults\n mode tcp\nlisten mqtt\n bind :8883 ssl " + options + "\n server a 10.0.0.1:1883\n"
}

func TestCurvesKeepTheirOrderUnlessHAProxyPreferredTheClients(t *testing.T) {
	const options, reordered = "crt c.pem curves P-384:P-256", "curves: [secp256r1, secp384r1]"
	wantImport(t, tlsListenWith("", options), "curves: [secp384r1, secp256r1]")
	wantImport(t, tlsListenWith("", options+" prefer-client-ciphers"), reordered)
	wantImport(t, tlsListenWith("ssl-default-bind-options prefer-client-ciphers", options), reordered)
}

func TestHugeTLSFilesAreRefusedWithoutBeingRead(t *testing.T) {
	const size = 257 << 20
	huge := fileWith(t, "")
	must.Succeed(t, os.Truncate(huge, size)) // The file is sparse.
	for _, options := range []string{
		"crt " + huge,
		"crt-list " + fileWith(t, huge),
		"crt c.pem verify required ca-file " + huge + " crl-file " + huge,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		result := must.Value(importText(t, tlsListenWith("", options), acceptingAll()))(t)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated >= size {
			t.Errorf("%s: the import allocated %d bytes, want less than the file's size", options, allocated)
		}
		if got := fmt.Sprint(result.Problems, result.Notes); !strings.Contains(got, "larger than 256 MiB") {
			t.Errorf("%s: the report is %s, want the limit", options, got)
		}
		if result.Ports[0].Served == convert.AsBefore {
			t.Errorf("%s: the port is served as before", options)
		}
	}
}

func TestACertificateListAboveItsLimitIsReportedWithThatLimit(t *testing.T) {
	huge := fileWith(t, "")
	must.Succeed(t, os.Truncate(huge, maxSize+1))
	wantImport(t, tlsListenWith("", "crt-list "+huge)+"listen plain\n bind :1883\n server a 10.0.0.1:1883\n", "the limit of 16 MiB")
}
