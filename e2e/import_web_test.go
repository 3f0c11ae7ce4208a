package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// startSite answers every request with its name and what was asked for.
func startSite(t testing.TB, name string) string {
	t.Helper()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s: %s %s %s", name, r.Method, r.RequestURI, body)
	}))
	t.Cleanup(site.Close)
	return site.Listener.Addr().String()
}

// answers returns what browsers and MQTT clients get at the two addresses of a site.
func answers(t testing.TB, plain, secure string) []string {
	t.Helper()
	client := &http.Client{
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       patience(),
	}
	var all []string
	ask := func(method, url, host string) {
		request, err := http.NewRequest(method, url, strings.NewReader(map[string]string{"POST": "a body"}[method]))
		must.Succeed(t, err)
		request.Host = host
		response, err := client.Do(request)
		must.Succeed(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		must.Succeed(t, err)
		if to := response.Header.Get("Location"); to != "" {
			body = []byte("redirected to " + to) // with another status and text
		}
		all = append(all, fmt.Sprintf("%s %s at %s: %s", method, url, host, body))
	}
	for _, path := range []string{"/", "/api", "/apix", "/api/exact", "/api/exact/x", "/api/v5/nodes", "/other?x=1"} {
		ask("GET", "https://"+secure+path, "dash.example.com")
		ask("POST", "https://"+secure+path, "v5.example.com")
	}
	ask("GET", "http://"+plain+"/a/b?c=d", "dash.example.com")
	device := dial311(t, "wss://"+secure+"/mqtt", "device", func(o *paho3.ClientOptions) { o.SetTLSConfig(&tls.Config{InsecureSkipVerify: true}) })
	device.subscribe("chat")
	device.publish("chat", "hello")
	return append(all, "MQTT: "+receive(t, device))
}

func compareSites(t *testing.T, program, conf, plain, secure string, stop func()) {
	t.Helper()
	want := answers(t, plain, secure)
	stop()
	config, stderr, code := run(t, "import", program, conf)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	if !strings.Contains(config, "protocol: auto") {
		t.Errorf("MQTT is not recognised:\n%s", config)
	}
	start(t, config)
	if got := answers(t, plain, secure); !slices.Equal(got, want) {
		t.Errorf("mqedge answers\n%s\nand %s\n%s", strings.Join(got, "\n"), program, strings.Join(want, "\n"))
	}
}

func TestImportedSitesOfNginxAnswerTheSame(t *testing.T) {
	t.Parallel()
	binary, dir, pair := testneed.Program(t, "nginx"), t.TempDir(), newAuthority(t).server()
	conf, ready, plain, secure := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "nginx.pid"), deadAddress(t), deadAddress(t)
	mustWrite(t, conf, fmt.Appendf(nil, `pid %s;
daemon off;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path %s;
	server { listen %s; return 301 https://$host$request_uri; }
	server {
		listen %s ssl;
		ssl_certificate %s;
		ssl_certificate_key %s;
		location / { proxy_pass http://%s; proxy_set_header Host $host; }
		location /api { proxy_pass http://%s; }
		location = /api/exact { proxy_pass http://%s; }
		location /api/v5/ { proxy_pass http://%s; }
		location /mqtt { proxy_pass http://%s; proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade; }
	}
	server {
		listen %s ssl;
		server_name v5.example.com;
		ssl_certificate %s;
		ssl_certificate_key %s;
		location / { proxy_pass http://%s; }
	}
}
`, ready, dir, plain, secure, pair.cert, pair.key, startSite(t, "dashboard"), startSite(t, "api"), startSite(t, "exact"), startSite(t, "v5"), startWebSocketBroker(t),
		secure, pair.cert, pair.key, startSite(t, "another site")))
	must.Succeed(t, os.Chmod(dir, 0o777))
	compareSites(t, "nginx", conf, plain, secure, runOther(t, exec.Command(binary, "-p", dir, "-c", conf), ready))
}

func TestImportedSitesOfHAProxyAnswerTheSame(t *testing.T) {
	t.Parallel()
	binary, dir, pair := testneed.Program(t, "haproxy"), t.TempDir(), newAuthority(t).server()
	conf, ready, both, plain, secure := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "haproxy.pid"), filepath.Join(dir, "both.pem"), deadAddress(t), deadAddress(t)
	cert, err := os.ReadFile(pair.cert)
	must.Succeed(t, err)
	key, err := os.ReadFile(pair.key)
	must.Succeed(t, err)
	mustWrite(t, both, slices.Concat(cert, key))
	mustWrite(t, conf, fmt.Appendf(nil, `global
 pidfile %s
defaults
 mode http
 timeout connect 5s
 timeout client 1m
 timeout server 1m
frontend www
 bind %s
 bind %s ssl crt %s
 redirect scheme https code 301 if !{ ssl_fc }
 use_backend emqx if { path_beg /mqtt }
 use_backend v5 if { hdr(host) -i v5.example.com } { path_beg /api/v5/ }
 use_backend api if { path_beg /api }
 default_backend dashboard
backend dashboard
 server a %s
backend api
 server a %s
backend v5
 server a %s
backend emqx
 server a %s
`, ready, plain, secure, both, startSite(t, "dashboard"), startSite(t, "api"), startSite(t, "v5"), startWebSocketBroker(t)))
	compareSites(t, "haproxy", conf, plain, secure, runOther(t, exec.Command(binary, "-W", "-f", conf), ready))
}
