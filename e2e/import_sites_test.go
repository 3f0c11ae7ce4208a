package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// gets returns what a client with an address of its own gets for a URL and a host: the answer of a site, a redirect, or that it is refused.
func gets(t testing.TB, from, url, host string, certificates ...tls.Certificate) string {
	t.Helper()
	transport := &http.Transport{
		DialContext:       (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true, ServerName: host, Certificates: certificates},
		DisableKeepAlives: true,
	}
	client := &http.Client{Transport: transport, Timeout: patience(), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	request, err := http.NewRequest("GET", url, nil)
	must.Succeed(t, err)
	request.Host = host
	response, err := client.Do(request)
	if err != nil {
		if strings.Contains(err.Error(), "EOF") {
			return "refused" // nginx's status 444
		}
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must.Succeed(t, err)
	switch {
	case response.StatusCode >= 400:
		return "refused"
	case response.StatusCode >= 300:
		return "redirected to " + response.Header.Get("Location")
	}
	return string(body)
}

func TestLongImportedSitesOfOneAddressGetTheSameClients(t *testing.T) {
	t.Parallel()
	binary, dir, pki := testneed.Program(t, "nginx"), t.TempDir(), newAuthority(t)
	pair := pki.server()
	shown := pki.issue("device", ca.Leaf{CommonName: "device", Client: true})
	device, err := tls.LoadX509KeyPair(shown.cert, shown.key)
	must.Succeed(t, err)
	conf, ready, plain, secure := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "nginx.pid"), deadAddress(t), deadAddress(t)
	mustWrite(t, conf, fmt.Appendf(nil, `pid %[1]s;
daemon off;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path %[2]s;
	ssl_certificate %[3]s;
	ssl_certificate_key %[4]s;
	ssl_client_certificate %[5]s;
	server { listen %[6]s; server_name a.example.com *.example.net; return 301 https://$host$request_uri; }
	server { listen %[6]s; server_name b.example.com ~^www\d?\.; location / { proxy_pass http://%[8]s; } location /old { return 301 https://$host$request_uri; } }
	server { listen %[6]s default_server; return 444; }
	server { listen %[7]s ssl; server_name ~^(?<site>.+)\.example\.com$; location / { proxy_pass http://%[8]s; } location ~ /\.git { deny all; } }
	server { listen %[7]s ssl; server_name mail.*; deny 127.0.0.2; location / { proxy_pass http://%[9]s; } }
	server { listen %[7]s ssl; server_name in.example.com; location / { allow 127.0.0.2; deny all; proxy_pass http://%[9]s; } location /open { proxy_pass http://%[8]s; } }
	server { listen %[7]s ssl; server_name admin.example.com; ssl_verify_client on; location / { proxy_pass http://%[9]s; } }
	server { listen %[7]s ssl; server_name files.example.com; root %[2]s/none; }
}
`, ready, dir, pair.cert, pair.key, pki.file(), plain, secure, startSite(t, "one"), startSite(t, "two")))
	must.Succeed(t, os.Chmod(dir, 0o777))
	visits := func() map[string]string {
		all := map[string]string{}
		for _, from := range []string{"127.0.0.1", "127.0.0.2"} {
			for _, host := range []string{"a.example.com", "x.example.net", "b.example.com", "www.x.test", "www3.x.test", "www33.x.test", "other.test"} {
				for _, path := range []string{"/", "/old/x?y=1"} {
					all[from+" http "+host+path] = gets(t, from, "http://"+plain+path, host)
				}
			}
			for _, host := range []string{"a.example.com", "mail.example.com", "mail.test", "in.example.com", "admin.example.com", "files.example.com", "other.test"} {
				for _, path := range []string{"/", "/open", "/.git/config", "/x/.gitignore"} {
					all[from+" https "+host+path] = gets(t, from, "https://"+secure+path, host)
				}
			}
			all[from+" with a certificate"] = gets(t, from, "https://"+secure+"/", "admin.example.com", device)
		}
		return all
	}
	stop := runOther(t, exec.Command(binary, "-p", dir, "-c", conf), ready)
	want := visits()
	stop()
	config, stderr, code := run(t, "import", "nginx", conf)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	start(t, config)
	for what, got := range visits() {
		if got != want[what] {
			t.Errorf("%s: %q, and %q by nginx", what, got, want[what])
		}
	}
	if t.Failed() {
		t.Logf("%s\n%s", config, stderr)
	}
}
