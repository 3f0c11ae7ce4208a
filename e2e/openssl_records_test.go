package e2e

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// startReverser starts OpenSSL's server that sends each line back in reverse. It serves one connection after the other.
func startReverser(t *testing.T, pair keyPair, options ...string) (addr string) {
	t.Helper()
	server := exec.Command(testneed.Program(t, "openssl"), append([]string{
		"s_server", "-accept", "127.0.0.1:0", "-cert", pair.cert, "-key", pair.key, "-rev",
	}, options...)...)
	out, err := server.StdoutPipe()
	must.Succeed(t, err)
	must.Succeed(t, server.Start())
	t.Cleanup(func() { server.Process.Kill(); server.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if addr, found := strings.CutPrefix(lines.Text(), "ACCEPT "); found {
			return addr
		}
	}
	t.Fatal("s_server does not listen")
	return ""
}

// reversed sends lines with OpenSSL's client and returns what comes back.
func reversed(t *testing.T, addr string, options []string, lines ...string) (got []string) {
	t.Helper()
	client := exec.Command(testneed.Program(t, "openssl"), append([]string{"s_client", "-quiet", "-connect", addr}, options...)...)
	in, err := client.StdinPipe()
	must.Succeed(t, err)
	out, err := client.StdoutPipe()
	must.Succeed(t, err)
	must.Succeed(t, client.Start())
	defer func() { client.Process.Kill(); client.Wait() }()
	answers := bufio.NewScanner(out)
	for _, line := range lines {
		fmt.Fprintln(in, line)
		if !answers.Scan() {
			break
		}
		got = append(got, answers.Text())
	}
	return got
}

func TestLongOpenSSLExchangesDataAsClientAndAsEndpoint(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "openssl")
	pki := newAuthority(t)
	clients := [][]string{
		{"-tls1_3"},
		{"-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256"},
		{"-tls1_2", "-cipher", "ECDHE-ECDSA-AES256-GCM-SHA384"},
		{"-tls1_2", "-cipher", "ECDHE-ECDSA-CHACHA20-POLY1305"},
		{"-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA"},
	}
	for _, endpoint := range []string{"-tls1_2", "-tls1_3"} {
		e := start(t, fmt.Sprintf(`
listeners:
  tls: {bind: 127.0.0.1:0, protocol: tcp, upstream: reverser, tls: {certificates: [%s]}}
upstreams:
  reverser: {tls: {ca_file: %q, server_name: edge.example}, endpoints: [{address: %q}]}
`, pki.server().yaml(), pki.file(), startReverser(t, pki.server(), endpoint)))
		for _, client := range clients {
			session := filepath.Join(t.TempDir(), "session")
			for _, option := range []string{"-sess_out", "-sess_in"} {
				got := reversed(t, e.addr("tls"), append(client, option, session), "one", "two", "three")
				if strings.Join(got, " ") != "eno owt eerht" {
					t.Errorf("client %v, endpoint %s, %s: received %q", client, endpoint, option, got)
				}
			}
		}
		e.awaitMetric(`mqedge_tls_handshakes_total{listener="tls",result="resumed"}`, float64(len(clients)))
	}
}
