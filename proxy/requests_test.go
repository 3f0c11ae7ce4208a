package proxy

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/web"
)

// webRig is a listener for HTTP in front of applications.
type webRig struct {
	*rig
	client *http.Client
	url    string
}

func newWebRig(t *testing.T, s *Settings, endpoints ...string) *webRig {
	t.Helper()
	p := newPool(endpoints...)
	s.Protocol, s.Route.Upstream, s.Route.Requests = HTTP, p, web.NewUpstream(p)
	s.Route.Name = "test"
	s.Route.Requests.Configure(upstreamSettings())
	r := &webRig{rig: newRig(t, s)}
	r.pool = p
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	r.client = &http.Client{Transport: transport, Timeout: testTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	r.url = "http://" + r.addr
	if s.TLS != nil {
		r.url = "https://" + r.addr
	}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		s.Route.Requests.Close()
	})
	return r
}

func upstreamSettings() web.UpstreamSettings {
	return web.UpstreamSettings{AnswerTimeout: testTimeout}
}

// application starts an HTTP server and returns its address.
func application(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func (r *webRig) do(t *testing.T, method, path, body string, fields ...string) (*http.Response, string) {
	t.Helper()
	request, err := http.NewRequest(method, r.url+path, strings.NewReader(body))
	must.Succeed(t, err)
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		request.Header.Set(name, value)
	}
	answer, err := r.client.Do(request)
	must.Succeed(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must.Succeed(t, err)
	return answer, string(text)
}

// eachWebTransport runs f with plain TCP, and with the versions of TLS and HTTP.
func eachWebTransport(t *testing.T, f func(t *testing.T, s *Settings)) {
	t.Run("plain", func(t *testing.T) {
		t.Parallel()
		f(t, settings(HTTP))
	})
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, protocol := range []string{"http/1.1", "h2"} {
			t.Run(tls.VersionName(version)+" "+protocol, func(t *testing.T) {
				t.Parallel()
				s := settings(HTTP)
				s.TLS = serverTLS(t)
				s.TLS.MaxVersion, s.TLS.NextProtos = version, []string{protocol}
				f(t, s)
			})
		}
	}
}

func TestARequestReachesAnEndpointThatLearnsWhoTheClientIs(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			h := r.Header
			fmt.Fprintf(w, "%s %s %s for=%s proto=%s host=%s %s", r.Method, r.RequestURI, r.Host, h["X-Forwarded-For"], h["X-Forwarded-Proto"], h["X-Forwarded-Host"], body)
		}))
		answer, text := r.do(t, "PUT", "/api/v5/a%2Fb?token=secret;x", "content", "X-Forwarded-For: 203.0.113.9", "X-Forwarded-Proto: gopher", "Forwarded: for=203.0.113.9")
		scheme, _, _ := strings.Cut(r.url, ":")
		want := fmt.Sprintf("PUT /api/v5/a%%2Fb?token=secret;x %s for=[127.0.0.1] proto=[%s] host=[%[1]s] content", r.addr, scheme)
		if answer.StatusCode != 200 || text != want {
			t.Errorf("the endpoint got\n%s, want\n%s (%s)", text, want, answer.Status)
		}
		l := r.lines(t, 1)[0]
		if l.Method != "PUT" || l.URI != "/api/v5/a%2Fb" || l.Status != 200 || l.BytesReceived != len("content") || l.BytesSent != len(text) ||
			l.UpstreamAddr == "" || l.RemoteAddr != "127.0.0.1" || l.Reason != "" || l.HTTP != answer.Proto || l.Host != r.addr {
			t.Errorf("access log: %+v", l)
		}
		if s := r.Stats(); s.Requests["2xx"] != 1 || s.BytesIn == 0 || s.BytesOut == 0 {
			t.Errorf("stats: %+v", s)
		}
	})
}

func TestBodiesMoveInBothDirectionsAtOnce(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).EnableFullDuplex()
			io.Copy(w, r.Body)
		}))
		const size = 8 << 20
		reader, writer := io.Pipe()
		request, err := http.NewRequest("POST", r.url, reader)
		must.Succeed(t, err)
		go func() {
			for part := range size / 4096 {
				if _, err := writer.Write(bytes.Repeat([]byte{byte(part)}, 4096)); err != nil {
					return
				}
			}
			writer.Close()
		}()
		answer, err := r.client.Do(request)
		must.Succeed(t, err)
		defer answer.Body.Close()
		part := make([]byte, 4096)
		for i := range size / 4096 {
			if _, err := io.ReadFull(answer.Body, part); err != nil || part[0] != byte(i) || part[4095] != byte(i) {
				t.Fatalf("part %d: %x…%x, %v", i, part[0], part[4095], err)
			}
		}
		if rest, err := io.ReadAll(answer.Body); len(rest) > 0 || err != nil {
			t.Errorf("%d bytes more, %v", len(rest), err)
		}
	})
}

func TestAnEventArrivesBeforeTheStreamEnds(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		seen := make(chan struct{})
		r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, "first")
			http.NewResponseController(w).Flush()
			select {
			case <-seen:
				io.WriteString(w, " second")
			case <-r.Context().Done():
			}
		}))
		answer, err := r.client.Get(r.url)
		must.Succeed(t, err)
		defer answer.Body.Close()
		receiveText(t, answer.Body, "first")
		close(seen)
		receiveText(t, answer.Body, " second")
	})
}

// webSocketApplication echoes what comes on WebSockets.
func webSocketApplication(t *testing.T) string {
	return application(t, func(w http.ResponseWriter, r *http.Request) {
		c, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer c.Close()
		for {
			kind, b, err := c.ReadMessage()
			if err != nil {
				return
			}
			c.WriteMessage(kind, b)
		}
	})
}

func (r *webRig) webSocket(t *testing.T) *websocket.Conn {
	t.Helper()
	d := websocket.Dialer{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, HandshakeTimeout: testTimeout}
	c, _, err := d.Dial("ws"+strings.TrimPrefix(r.url, "http")+"/socket", nil)
	must.Succeed(t, err)
	t.Cleanup(func() { c.Close() })
	c.SetReadDeadline(time.Now().Add(testTimeout))
	must.Succeed(t, c.WriteMessage(websocket.TextMessage, []byte("hello")))
	if _, b, err := c.ReadMessage(); string(b) != "hello" {
		t.Fatalf("got %q, %v", b, err)
	}
	return c
}

func TestAWebSocketOfAnApplicationIsForwarded(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		if s.TLS != nil && s.TLS.NextProtos[0] == "h2" {
			s.TLS.NextProtos = []string{"h2", "http/1.1"} // as browsers choose for WebSocket
		}
		r := newWebRig(t, s, webSocketApplication(t))
		c := r.webSocket(t)
		if got := r.list("", 0); len(got) != 1 || got[0].Endpoint == "" || got[0].Upstream != "test" {
			t.Errorf("connections: %+v", got)
		}
		c.Close()
		if l := r.lines(t, 1)[0]; l.Status != 101 || l.URI != "/socket" || l.BytesReceived < 5 || l.BytesSent < 5 {
			t.Errorf("access log: %+v", l)
		}
	})
}

func TestADrainedEndpointLosesItsWebSocketsButNotItsRequests(t *testing.T) {
	t.Parallel()
	r := newWebRig(t, settings(HTTP), webSocketApplication(t))
	c := r.webSocket(t)
	addr := r.pool.Status().Endpoints[0].Address
	r.at(addr)[0].Close("endpoint_drained", 0)
	if _, _, err := c.ReadMessage(); err == nil || dial.IsTimeout(err) {
		t.Errorf("the WebSocket is still open: %v", err)
	}
	if l := r.lines(t, 1)[0]; l.Reason != "endpoint_drained" {
		t.Errorf("access log: %+v", l)
	}
}

// hangingUp accepts connections, reads a request from each, and closes it. It counts them.
func hangingUp(t *testing.T) (addr string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	return application(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		requests.Add(1)
		panic(http.ErrAbortHandler)
	}), requests
}

func TestOnlyRequestsThatCanBeRepeatedGoToAnotherEndpoint(t *testing.T) {
	t.Parallel()
	works := application(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %s", r.Method, body)
	})
	for _, c := range []struct {
		method, body string
		unreachable  bool
		want         int
	}{
		{"GET", "", true, 200}, {"POST", "content", true, 200},
		{"GET", "", false, 200}, {"POST", "content", false, 502}, {"DELETE", "", false, 502},
	} {
		broken, requests := hangingUp(t)
		if c.unreachable {
			broken = testport.Reserve(t)
		}
		r := newWebRig(t, settings(HTTP), broken, works)
		worst := 200
		for range 2 { // one of them goes to the broken endpoint first
			answer, text := r.do(t, c.method, "/", c.body)
			worst = max(worst, answer.StatusCode)
			if answer.StatusCode == 200 && text != c.method+" "+c.body {
				t.Errorf("%+v: got %q", c, text)
			}
		}
		if worst != c.want || !c.unreachable && requests.Load() != 1 {
			t.Errorf("%+v: got %d, and the broken endpoint got %d requests", c, worst, requests.Load())
		}
	}
}

func TestARequestThatCannotBeForwardedGetsAShortAnswer(t *testing.T) {
	t.Parallel()
	slow := application(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	closing, _ := hangingUp(t)
	for _, c := range []struct {
		endpoints []string
		status    int
		reason    string
	}{
		{nil, 503, "no_endpoint"},
		{[]string{testport.Reserve(t)}, 502, "upstream_failed"},
		{[]string{closing}, 502, "upstream_reset"},
		{[]string{slow}, 504, "upstream_timeout"},
	} {
		r := newWebRig(t, settings(HTTP), c.endpoints...)
		u := upstreamSettings()
		u.AnswerTimeout = 50 * time.Millisecond
		if c.status != 504 {
			u.AnswerTimeout = 0
		}
		r.settings.Load().Route.Requests.Configure(u)
		answer, text := r.do(t, "GET", "/", "")
		if answer.StatusCode != c.status || !strings.HasPrefix(text, answer.Status+": ") || len(text) > 100 {
			t.Errorf("%s: got %s %q", c.reason, answer.Status, text)
		}
		if l := r.lines(t, 1)[0]; l.Status != c.status || l.Reason != c.reason {
			t.Errorf("%s: access log: %+v", c.reason, l)
		}
	}
}

func TestATrustedBalancerNamesTheClientOfARequest(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.TrustForwarded, s.Deny = prefixes("127.0.0.0/8"), networks("198.51.100.0/24")
	s.HealthPath, s.Ready = "/health", func() bool { return true }
	r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["X-Forwarded-For"], r.Header["X-Forwarded-Proto"], r.Header["X-Forwarded-Host"])
	}))
	if _, text := r.do(t, "GET", "/", "", "X-Forwarded-For: 203.0.113.9", "X-Forwarded-Proto: https", "X-Forwarded-Host: dash.example"); text != "[203.0.113.9, 127.0.0.1] [https] [dash.example]" {
		t.Errorf("the endpoint got %s", text)
	}
	if answer, _ := r.do(t, "GET", "/", "", "X-Forwarded-For: 198.51.100.1"); answer.StatusCode != 403 {
		t.Errorf("a denied client got %s", answer.Status)
	}
	if answer, _ := r.do(t, "GET", "/health", ""); answer.StatusCode != 200 || !answer.Close {
		t.Errorf("a health check got %+v", answer)
	}
	got := r.lines(t, 3)
	if got[0].ForwardedAddr != "203.0.113.9" || got[1].Reason != "denied" || got[1].ForwardedAddr != "198.51.100.1" || got[2].Reason != "health_check" {
		t.Errorf("access log: %+v", got)
	}
}

func TestAListenerCanRedirectToHTTPS(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.RedirectHTTPS = true
	r := newWebRig(t, s)
	answer, _ := r.do(t, "POST", "/a%20b?c=d", "content")
	if want := "https://127.0.0.1/a%20b?c=d"; answer.StatusCode != 308 || answer.Header.Get("Location") != want {
		t.Errorf("got %s to %s, want %s", answer.Status, answer.Header.Get("Location"), want)
	}
}

func TestARedirectCanNameAPort(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.RedirectHTTPS, s.RedirectPort = true, 8443
	answer, _ := newWebRig(t, s).do(t, "GET", "/a", "")
	if got, want := answer.Header.Get("Location"), "https://127.0.0.1:8443/a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAProxyHeaderTellsTheEndpointWhoseRequestItIs(t *testing.T) {
	t.Parallel()
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) }))
	app.Listener = &proxyproto.Listener{Listener: app.Listener, ReadHeaderTimeout: testTimeout}
	app.Start()
	t.Cleanup(app.Close)
	s := settings(HTTP)
	s.TrustForwarded = prefixes("127.0.0.1/32")
	r := newWebRig(t, s, app.Listener.Addr().String())
	u := upstreamSettings()
	u.Dialer.Proxy = 2
	s.Route.Requests.Configure(u)
	for _, client := range []string{"203.0.113.9", "203.0.113.10"} {
		if _, text := r.do(t, "GET", "/", "", "X-Forwarded-For: "+client); text != client+":0" {
			t.Errorf("the endpoint was told %s, want %s", text, client)
		}
	}
}

func TestADrainEndsIdleConnectionsAtOnceAndFinishesRequests(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		began, finish := make(chan struct{}), make(chan struct{})
		r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				close(began)
				<-finish
			}
			io.WriteString(w, "done")
		}))
		r.do(t, "GET", "/", "") // this connection is idle afterwards
		testwait.Until(t, "an idle connection", func() bool { return r.Stats().Active == 1 })
		all := []*Listener{r.Listener}
		EndIdle(all)
		testwait.Until(t, "the end of the idle connection", func() bool { return r.Stats().Active == 0 })
		result := make(chan string)
		go func() {
			answer, text := r.do(t, "GET", "/slow", "")
			result <- fmt.Sprint(text, answer.ProtoMajor == 2 || answer.Close)
		}()
		<-began
		EndIdle(all)
		if n := r.Stats().Active; n != 1 {
			t.Errorf("%d connections during the request", n)
		}
		close(finish)
		if got := <-result; got != "donetrue" {
			t.Errorf("the request in progress got %s", got)
		}
		testwait.Until(t, "the end of the other one", func() bool { return r.Stats().Active == 0 })
		if closed := r.Stats().Closed; closed["shutdown"] != 2 {
			t.Errorf("closed: %v", closed)
		}
	})
}

func TestDuringAnUpgradeAnIdleConnectionIsAnsweredOnceMore(t *testing.T) {
	t.Parallel()
	r := newWebRig(t, settings(HTTP), application(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "done") }))
	r.do(t, "GET", "/", "")
	r.closeEach("shutdown", time.Hour)
	if answer, text := r.do(t, "POST", "/", "content"); text != "done" || !answer.Close || r.Stats().Accepted != 1 {
		t.Errorf("got %q, the connection ends: %v, connections: %d", text, answer.Close, r.Stats().Accepted)
	}
	testwait.Until(t, "the connection is closed", func() bool { return r.Stats().Active == 0 })
}

func TestAnUploadThatStopsIsATimeout(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.IdleTimeout, s.HandshakeTimeout = brief, brief
	r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		fmt.Fprint(w, len(body), err)
	}))
	c := r.dial(t)
	send(t, c, []byte("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nfirst bytes"))
	if got := string(receiveEnd(t, c)); !strings.HasPrefix(got, "HTTP/1.1 408 ") {
		t.Errorf("a silent upload got %q", got)
	}
	if l := r.lines(t, 1)[0]; l.Status != 408 || l.Reason != "client_timeout" || l.BytesReceived != len("first bytes") {
		t.Errorf("access log: %+v", l)
	}
}

func TestARefusedConnectionHasALineWithoutARequest(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.Deny = networks("127.0.0.1/32")
	r := newWebRig(t, s)
	receiveEnd(t, r.dial(t))
	r.wantRefused(t, "denied", 403)
}

var _ relay.Pair = (*web.Conn)(nil)

func TestRoutesRedirectAndRefuseRequests(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.Routes = &Routes{
		Table: route.NewTable([]route.Rule{
			{Path: route.NewPatterns([]string{"/secure*"})}, {Path: route.NewPatterns([]string{"/closed*"})},
		}),
		Choices: []Choice{
			{Name: "secure", Redirect: "https", Route: new(Route)}, {Name: "closed", Route: new(Route)}, {Upstream: "site", Route: &s.Route},
		},
	}
	r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Path) }))
	for path, want := range map[string]string{
		"/secure/a?b=c": "308 https://127.0.0.1/secure/a?b=c ", "/closed": "404  404 Not Found: no route serves this request\n", "/open": "200  /open",
	} {
		answer, text := r.do(t, "GET", path, "")
		if got := fmt.Sprint(answer.StatusCode, " ", answer.Header.Get("Location"), " ", text); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	for _, path := range []string{"//closed", "/./closed", "/open/../closed", "/open/%2e%2e/closed", "/closed/..%2fopen"} {
		if answer, text := r.do(t, "GET", path, ""); answer.StatusCode != http.StatusNotFound {
			t.Errorf("%s is served: %q", path, text)
		}
	}
	if _, text := r.do(t, "GET", "/open//a/", ""); text != "/open//a/" {
		t.Errorf("the endpoint got %q", text)
	}
	if got := r.Stats().Routes[0]; got.Redirect != "https" || got.Clients != 1 {
		t.Errorf("%+v", got)
	}
}
