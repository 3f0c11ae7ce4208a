package e2e

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestRequestsGoWhereTheirHostAndPathSayAlsoAfterAReload(t *testing.T) {
	t.Parallel()
	const config = `
listeners:
  web:
    bind: 127.0.0.1:0
    protocol: http
    routes:
      - {host: dash.example, upstream: dashboard}
      - {path: %s, upstream: api}
upstreams:
  dashboard: {endpoints: %s}
  api: {endpoints: %s}
`
	dashboard, api := endpoints(startApplication(t, "dashboard")), endpoints(startApplication(t, "api"))
	e := start(t, fmt.Sprintf(config, "/api", dashboard, api))
	client := &http.Client{Transport: new(http.Transport), Timeout: patience()}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		host, path string
		status     int
		want       string
	}{
		{"dash.example", "/api/v5", 200, "dashboard content"},
		{"other.example", "/api/v5", 200, "api content"},
		{"other.example", "/", 404, "404 Not Found: no route serves this request\n"},
	} {
		if status, got := browse(t, client, "POST", "http://"+e.addr("web")+c.path, c.host, "content"); status != c.status || got != c.want {
			t.Errorf("%s%s: %d %q", c.host, c.path, status, got)
		}
	}
	e.reload(fmt.Sprintf(config, "/new", dashboard, api))
	if status, got := browse(t, client, "GET", "http://"+e.addr("web")+"/new", "other.example", ""); got != "api " {
		t.Errorf("after the reload: %d %q", status, got)
	}
	if n := e.metrics()[`mqedge_connections_accepted_total{listener="web"}`]; n != 1 {
		t.Errorf("%v connections: the reload has closed one", n)
	}
}

func TestLongSoakCurlSendsALargeFileWithHTTP2(t *testing.T) {
	t.Parallel()
	curl, pki := testneed.Program(t, "curl"), newAuthority(t)
	e := start(t, fmt.Sprintf(`
listeners:
  web: {bind: 127.0.0.1:0, protocol: http, upstream: app, tls: {certificates: [%s]}}
  old: {bind: 127.0.0.1:0, protocol: http, redirect: https}
upstreams:
  app: {endpoints: %s}
`, pki.server().yaml(), endpoints(startApplication(t, "app"))))
	file := bytes.Repeat([]byte("0123456789abcdef"), soakSize(8<<20, 64<<20)/16)
	for _, version := range []string{"--http2", "--http1.1"} {
		c := exec.Command(curl, "--silent", "--show-error", "--insecure", version, "--data-binary", "@-", "https://"+e.addr("web")+"/file")
		c.Stdin = bytes.NewReader(file)
		got, err := c.Output()
		if err != nil || sha256.Sum256(got) != sha256.Sum256(append([]byte("app "), file...)) {
			t.Errorf("%s: %d of %d bytes came back, %v", version, len(got), len(file), err)
		}
	}
	if line := e.awaitAccess("server_protocol", "HTTP/2.0"); line["uri"] != "/file" || line["bytes_received"] != float64(len(file)) || line["status"] != 200.0 {
		t.Errorf("access log: %v", line)
	}
	got, err := exec.Command(curl, "--silent", "--write-out", "%{http_code} %{redirect_url}", "http://"+e.addr("old")+"/dashboard?page=1").Output()
	if want := "308 https://127.0.0.1/dashboard?page=1"; err != nil || string(got) != want {
		t.Errorf("the redirect is %q, %v, want %q", got, err, want)
	}
}

func TestLongNoRequestFailsWhileTheProgramIsReplaced(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	l := startUpgradable(t, fmt.Sprintf(`
listeners:
  plain: {bind: 127.0.0.1:0, protocol: http, upstream: app}
  secure: {bind: 127.0.0.1:0, protocol: http, upstream: app, tls: {certificates: [%s]}}
upstreams:
  app: {endpoints: %s}
`, pki.server().yaml(), endpoints(startApplication(t, "app"))))
	stop := make(chan struct{})
	var all sync.WaitGroup
	for i, url := range []string{"http://" + l.addr("plain"), "https://" + l.addr("secure"), "https://" + l.addr("secure")} {
		all.Go(func() {
			client := &http.Client{Timeout: patience(), Transport: &http.Transport{
				TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: i == 2,
			}}
			defer client.CloseIdleConnections()
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				body := fmt.Sprint("request ", n)
				answer, err := client.Post(url, "text/plain", strings.NewReader(body))
				if err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				text, err := io.ReadAll(answer.Body)
				answer.Body.Close()
				if string(text) != "app "+body || err != nil {
					t.Errorf("client %d got %s %q, %v", i, answer.Status, text, err)
					return
				}
			}
		})
	}
	for range 2 {
		l.upgrade()
		l.awaitReady()
	}
	close(stop)
	all.Wait()
}

func TestARequestInProgressIsFinishedWhenTheProgramEnds(t *testing.T) {
	t.Parallel()
	began, finish := make(chan struct{}), make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(began)
		select {
		case <-finish:
			io.WriteString(w, "done")
		case <-t.Context().Done(): // the test has failed, and Close waits for this handler
		}
	}))
	t.Cleanup(s.Close)
	e := start(t, fmt.Sprintf(`
listeners:
  web: {bind: 127.0.0.1:0, protocol: http, upstream: app}
upstreams:
  app: {endpoints: %s}
`, endpoints(s.Listener.Addr().String())))
	url, result := "http://"+e.addr("web"), make(chan string, 1)
	go func() {
		answer, err := http.Get(url)
		if err != nil {
			result <- err.Error()
			return
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		result <- fmt.Sprint(string(text), err)
	}()
	awaitValue(t, "the request", began)
	e.signal(syscall.SIGTERM)
	e.awaitLog("draining")
	close(finish)
	if got := awaitValue(t, "the response", result); got != "done<nil>" {
		t.Errorf("got %s", got)
	}
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
