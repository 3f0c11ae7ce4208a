package e2e

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestOpenSSLGetsRecordsAsSmallAsItAsks(t *testing.T) {
	t.Parallel()
	const sent = 300_000
	openssl, pki := testneed.Program(t, "openssl"), newAuthority(t)
	e := start(t, fmt.Sprintf(`
listeners:
  tls: {bind: 127.0.0.1:0, protocol: tcp, upstream: source, tls: {certificates: [%s]}}
upstreams:
  source: {endpoints: [{address: %q}]}
`, pki.server().yaml(), startSource(t, sent)))
	for _, options := range []string{
		"-tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256", "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA", "-tls1_3",
	} {
		for _, size := range []int{512, 1024, 2048} {
			args := append(strings.Fields(options), "-quiet", "-msg", "-maxfraglen", strconv.Itoa(size), "-connect", e.addr("tls"))
			client := exec.Command(openssl, append([]string{"s_client"}, args...)...)
			out, err := client.Output()
			must.Succeed(t, err)
			largest, total := 0, 0
			for _, header := range recordHeader.FindAllSubmatch(out, -1) {
				n, err := strconv.ParseUint(string(header[2])+string(header[3]), 16, 16)
				must.Succeed(t, err)
				if string(header[1]) == "17" {
					total += int(n)
				}
				largest = max(largest, int(n))
			}
			if largest > size+64 || total < sent { // a MAC and padding come on top
				t.Errorf("%s, fragments of %d: %d bytes, the largest record has %d", options, size, total, largest)
			}
		}
	}
}
