package e2e

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	paho3 "github.com/eclipse/paho.mqtt.golang"
	"google.golang.org/grpc/credentials"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testbrowser"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// documented returns the configuration under a heading of a page.
func documented(t testing.TB, page, heading string, replacements map[string]string) string {
	t.Helper()
	text, err := os.ReadFile("../docs/" + page)
	must.Succeed(t, err)
	_, section, found := strings.Cut(string(text), "\n## "+heading+"\n")
	block := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(section)
	if !found || block == nil {
		t.Fatalf("%s has no configuration under %q", page, heading)
	}
	return replaceAll(t, block[1], replacements)
}

// page connects as an MQTT client, and reports the answer.
const page = `<script>
const report = text => fetch("/result", {method: "POST", body: text})
const socket = new WebSocket("wss://edge.example:" + location.port + "/mqtt", "mqtt")
socket.binaryType = "arraybuffer"
socket.onopen = () => socket.send(new Uint8Array([16, 15, 0, 4, 77, 81, 84, 84, 4, 2, 0, 60, 0, 3, 119, 101, 98]))
socket.onmessage = event => report(new Uint8Array(event.data).join())
socket.onerror = () => report("an error")
</script>`

func TestMQTTWebSocketDashboardAndHooksShareThePortAsDocumented(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	pair := pki.issue("front", ca.Leaf{CommonName: "edge.example", DNSNames: []string{"edge.example", "dash.example.com"}})
	node, webSocketPort, err := net.SplitHostPort(startWebSocketBroker(t))
	must.Succeed(t, err)
	emqx, gateways := startBrokerWith(t, broker.Options{Addr: node + ":0"}), startBrokerWith(t, broker.Options{})
	fromPage := make(chan string, 1)
	dashboard := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page":
			io.WriteString(w, page)
		case "/result":
			text, _ := io.ReadAll(r.Body)
			fromPage <- string(text)
		default:
			io.WriteString(w, "dashboard ")
			io.Copy(w, r.Body)
		}
	}))
	t.Cleanup(dashboard.Close)
	e := start(t, documented(t, "reference/routes.md", "Everything on port 443", map[string]string{
		"0.0.0.0:443": "127.0.0.1:0", "cert.pem": pair.cert, "key.pem": pair.key, "10.0.0.0/21": "127.0.0.1/32",
		"10.0.5.11:18083": dashboard.Listener.Addr().String(), "10.0.5.11:1883": emqx.Addr(), "websocket_port: 8083": "websocket_port: " + webSocketPort, "10.0.3.11:1883": gateways.Addr(),
		"10.0.9.0/24":    "127.0.0.0/24",
		"10.0.6.11:9000": startProvider(t, "127.0.0.1:0", "client.authenticate", "client.authorize", "message.publish").addr,
	}))
	addr := e.addr("front")
	host, port, err := net.SplitHostPort(addr)
	must.Succeed(t, err)

	t.Run("mosquitto", func(t *testing.T) {
		for id, node := range map[string]*recorder{"device": emqx, "gw-1": gateways} {
			out, err := exec.Command(testneed.Program(t, "mosquitto_pub"), "-h", host, "-p", port, "--cafile", pki.file(), "-i", id, "-t", "x", "-q", "1", "-m", "hello").CombinedOutput()
			if err != nil {
				t.Errorf("%v\n%s", err, out)
			}
			node.client(t, id)
		}
	})
	t.Run("WebSocket", func(t *testing.T) {
		browser := dial311(t, "wss://"+addr+"/mqtt", "browser", func(o *paho3.ClientOptions) { o.SetTLSConfig(pki.trusting()) })
		browser.subscribe("chat")
		browser.publish("chat", "hello")
		if got := receive(t, browser); got != "hello" {
			t.Errorf("received %q", got)
		}
	})
	t.Run("curl", func(t *testing.T) {
		url := "https://dash.example.com:" + port + "/api"
		for _, c := range []struct{ option, want string }{{"--http1.1", "1.1 200"}, {"--http2", "1.1 200"}} {
			out, err := exec.Command(testneed.Program(t, "curl"), "--silent", "--show-error", "--cacert", pki.file(), "--resolve", "dash.example.com:"+port+":127.0.0.1",
				"--interface", "127.0.0.9", c.option, "--data", "content", "--write-out", " %{http_version} %{http_code}", url).CombinedOutput()
			if want := "dashboard content " + c.want; err != nil || string(out) != want {
				t.Errorf("%s: %q, %v, want %q", c.option, out, err, want)
			}
		}
	})
	t.Run("browser", func(t *testing.T) {
		tab := testbrowser.Start(t, chromedp.IgnoreCertErrors, chromedp.Flag("host-resolver-rules", "MAP * 127.0.0.1"))
		loading, cancel := context.WithTimeout(tab, 6*patience())
		defer cancel()
		must.Succeed(t, chromedp.Do(loading, chromedp.Navigate("https://dash.example.com:"+port+"/page")))
		select {
		case got := <-fromPage:
			if got != "32,2,0,0" { // CONNACK
				t.Errorf("the page got %s", got)
			}
		case <-loading.Done():
			t.Error("the page has sent nothing")
		}
	})
	t.Run("HTTP/2", func(t *testing.T) {
		transport := &http.Transport{TLSClientConfig: pki.trusting(), Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP2(true)
		defer transport.CloseIdleConnections()
		transport.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}).DialContext
		r, err := http.NewRequest("GET", "https://"+addr, nil)
		must.Succeed(t, err)
		r.Host = "dash.example.com"
		answer, err := transport.RoundTrip(r)
		must.Succeed(t, err)
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); err != nil || string(text) != "dashboard " || answer.ProtoMajor != 2 {
			t.Errorf("%s %q, %v", answer.Proto, text, err)
		}
	})
	t.Run("hooks", func(t *testing.T) {
		checkHooks(t, startEMQX(t, addr, "emqx@10.0.0.1", credentials.NewTLS(pki.trusting())))
	})
	t.Run("without TLS", func(t *testing.T) {
		client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, Transport: new(http.Transport)}
		defer client.CloseIdleConnections()
		answer, err := client.Get("http://" + addr + "/x")
		must.Succeed(t, err)
		answer.Body.Close()
		if to := answer.Header.Get("Location"); to != "https://"+addr+"/x" {
			t.Errorf("%s to %q", answer.Status, to)
		}
	})
}
