package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// webSiteFile is a site with a page for local clients, and a broker behind a password and an allowlist.
const webSiteFile = `pid nginx.pid;
daemon off;
master_process off;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path body;
	server {
		listen %s ssl;
		ssl_certificate %s;
		ssl_certificate_key %s;
		root .;
		location / { try_files /index.html =404; }
		location /internal { allow 127.0.0.1; deny all; try_files /index.html =404; }
		location /mqtt {
			allow 127.0.0.0/24;
			deny all;
			auth_basic devices;
			auth_basic_user_file passwords;
			proxy_pass http://%s;
			proxy_http_version 1.1;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection upgrade;
			%s
		}
	}
}
`

func TestLongTheRecipeForAWebSiteAdmitsTheSameClientsAsTheOriginal(t *testing.T) {
	t.Parallel()
	const page, heading = "reference/nginx.md", "MQTT next to a web site"
	node := startForwardedBroker(t)
	original, file := startWebSite(t, node, "proxy_set_header X-Forwarded-For $remote_addr;")
	if _, notes, code := run(t, "import", "nginx", file); code != 1 || !containsAll(notes, []string{page, heading}) {
		t.Fatalf("import exits with %d, want 1 and a reference to the recipe:\n%s", code, notes)
	}

	e := start(t, documented(t, page, heading, map[string]string{":8085": ":0", "10.0.0.11:8083": node}))
	headers := regexp.MustCompile("(?s)## " + heading + ".*```nginx\n(.*?)```").FindSubmatch(mustRead(t, "../docs/"+page))
	if headers == nil {
		t.Fatalf("%s has no directives under %q", page, heading)
	}
	changed, _ := startWebSite(t, e.addr("ws"), string(headers[1]))

	login := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("device:secret"))
	for _, test := range []struct {
		source, path string
		headers      []string
		want         string
	}{
		{"127.0.1.1", "/", nil, "200 OK"},
		{"127.0.0.1", "/internal", nil, "200 OK"},
		{"127.0.0.2", "/internal", nil, "403 Forbidden"},
		{"127.0.0.2", "/mqtt", nil, "401 Unauthorized"},
		{"127.0.1.1", "/mqtt", []string{login}, "403 Forbidden"},
		{"127.0.0.1", "/mqtt", []string{login}, "connected as 127.0.0.1"},
		{"127.0.0.2", "/mqtt", []string{login}, "connected as 127.0.0.2"},
		{"127.0.0.2", "/mqtt", []string{login, "X-Forwarded-For: 10.0.0.9"}, "connected as 127.0.0.2"},
		{"127.0.0.2", "/mqtt", []string{login, "Forwarded: for=10.0.0.9"}, "connected as 127.0.0.2"},
	} {
		for name, site := range map[string]string{"original": original, "changed": changed} {
			if got := visitWebSite(t, test.source, "wss://"+site+test.path, test.headers); got != test.want {
				t.Errorf("the %s site gives %q to %v", name, got, test)
			}
		}
	}
}

func startWebSite(t *testing.T, broker, headers string) (address, file string) {
	t.Helper()
	dir, pair := t.TempDir(), newAuthority(t).server()
	address, file = deadAddress(t), filepath.Join(dir, "nginx.conf")
	mustWrite(t, file, fmt.Appendf(nil, webSiteFile, address, pair.cert, pair.key, broker, headers))
	mustWrite(t, filepath.Join(dir, "index.html"), []byte("a page"))
	mustWrite(t, filepath.Join(dir, "passwords"), []byte("device:{PLAIN}secret\n"))
	runOther(t, exec.Command(testneed.Program(t, "nginx"), "-p", dir, "-c", file), filepath.Join(dir, "nginx.pid"))
	return address, file
}

// visitWebSite tries to connect by MQTT, and returns the HTTP status or what the broker says. nginx ignores the upgrade for a file.
func visitWebSite(t *testing.T, source, url string, headers []string) string {
	t.Helper()
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	dialer := websocket.Dialer{
		NetDial: from.Dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Subprotocols: []string{"mqtt"}, HandshakeTimeout: patience(),
	}
	header := http.Header{}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		header.Set(name, value)
	}
	c, response, err := dialer.Dial(url, header)
	if response == nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if err != nil {
		return response.Status
	}
	defer c.Close()
	return greetingOf(c, "device")
}

// startForwardedBroker starts an endpoint that tells each client the first address in X-Forwarded-For, which is the one that EMQX uses.
func startForwardedBroker(t *testing.T) string {
	return greetingWebSocket(t, func(r *http.Request) string {
		first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-For"), ",")
		return "connected as " + first
	})
}
