package proxy

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/refused"
)

// exchangeRaw sends the text of a request, and returns the status and the body of the response.
func exchangeRaw(t *testing.T, c net.Conn, request string) (int, string) {
	t.Helper()
	send(t, c, []byte(request))
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	must.Succeed(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must.Succeed(t, err)
	return response.StatusCode, string(body)
}

func TestTheApplicationGetsTheTargetAsTheClientEncodedIt(t *testing.T) {
	t.Parallel()
	r := newWebRig(t, settings(HTTP), application(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host, " ", r.RequestURI) }))
	for target, want := range map[string]string{
		"/a%2fb|c/{d}/%7Ee?f=%zz;g|": "", "/ü%2F\"^`": "", "/a?": "", "//a%2Fb/../c": "", "/a#b": "",
		"//a%2Fb|": "app //a%2Fb%7C", "http://other/a%2F|?b": "other /a%2F|?b", "http://other?b": "other /?b",
	} {
		if want == "" {
			want = "app " + target
		}
		if status, got := exchangeRaw(t, r.dial(t), "GET "+target+" HTTP/1.1\r\nHost: app\r\n\r\n"); status != 200 || got != want {
			t.Errorf("%s: %d %q, want %q", target, status, got, want)
		}
	}
	for _, target := range []string{"x:http://app/api", "mailto:a", "*"} {
		if status, got := exchangeRaw(t, r.dial(t), "GET "+target+" HTTP/1.1\r\nHost: app\r\n\r\n"); status != 400 {
			t.Errorf("%s: %d %q", target, status, got)
		}
	}
}

func TestForwardedFieldsReachTheApplicationOnlyFromATrustedBalancer(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.TrustForwarded = prefixes("127.0.0.1/32")
	r := newWebRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
		for _, name := range slices.Sorted(maps.Keys(r.Header)) {
			fmt.Fprint(w, name, r.Header[name])
		}
	}))
	const request = "GET / HTTP/1.1\r\nHost: app\r\nX-Forwarded-For: 1.2.3.4, 203.0.113.9\r\nX-Forwarded-Port: 443\r\nX-Real-IP: 1.2.3.4\r\n" +
		"X_Forwarded_For: 1.2.3.4\r\nForwarded: for=203.0.113.9\r\nX-Realm: a\r\n\r\n"
	for peer, want := range map[string]string{
		stranger:    "X-Forwarded-For[" + stranger + "]X-Forwarded-Host[app]X-Forwarded-Proto[http]X-Realm[a]",
		"127.0.0.1": "X-Forwarded-For[203.0.113.9, 127.0.0.1]X-Forwarded-Host[app]X-Forwarded-Port[443]X-Forwarded-Proto[http]X-Real-Ip[203.0.113.9]X-Realm[a]",
	} {
		if _, got := exchangeRaw(t, r.dialFrom(t, peer), request); got != want {
			t.Errorf("from %s:\n got %s\nwant %s", peer, got, want)
		}
	}
}

func TestANewDenyAppliesToOpenConnections(t *testing.T) {
	t.Parallel()
	a := newAutoRig(t, func(*Settings) {})
	requests, upgrading, connecting := a.dial(t), a.dial(t), a.dial(t)
	ask(t, requests, "Host: dash")
	ask(t, upgrading, "Host: dash")
	send(t, connecting, connects("device")["5"][:1])
	testwait.Until(t, "a client in its CONNECT", func() bool { return a.Stats().HalfOpen == 1 })

	after := *a.settings.Load()
	after.Deny = networks("127.0.0.1/32")
	a.Configure(&after)
	if status, _ := exchangeRaw(t, requests, "GET / HTTP/1.1\r\nHost: dash\r\n\r\n"); status != 403 {
		t.Errorf("a request got %d", status)
	}
	if status, _ := exchangeRaw(t, upgrading, string(upgradeWith("X-Other: a"))); status != 403 {
		t.Errorf("a request for MQTT over WebSocket got %d", status)
	}
	send(t, connecting, connects("device")["5"][1:])
	receiveEnd(t, connecting)
	a.node.wantNoDials(t)
	if got := a.Refused(refused.Filter{}); len(got) == 0 || got[0].Reason != "denied" {
		t.Errorf("refused: %+v", got)
	}
}

func TestRequestsBehindABalancerCountTowardsTheLimitOfTheirClient(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.TrustForwarded, s.MaxConnectionsPerIP = prefixes("127.0.0.1/32"), 1
	arrived, finish := make(chan struct{}), make(chan struct{})
	r := newWebRig(t, s, application(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(arrived)
			select {
			case <-finish:
			case <-r.Context().Done():
			}
		}
	}))
	statusOf := func(client string) int {
		response, _ := r.do(t, "GET", "/", "", "X-Forwarded-For: "+client)
		return response.StatusCode
	}
	send(t, r.dial(t), []byte("GET /slow HTTP/1.1\r\nHost: app\r\nX-Forwarded-For: 203.0.113.1\r\n\r\n"))
	<-arrived
	if same, other := statusOf("203.0.113.1"), statusOf("203.0.113.2"); same != 503 || other != 200 {
		t.Errorf("the same client got %d, another %d", same, other)
	}
	close(finish)
	testwait.Until(t, "a free place", func() bool { return statusOf("203.0.113.1") == 200 })
}

func TestNothingAfterABrokenBodyIsTakenForARequest(t *testing.T) {
	t.Parallel()
	r := newWebRig(t, settings(HTTP), application(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/early" {
			return
		}
		if io.Copy(io.Discard, r.Body); r.URL.Path == "/smuggled" {
			t.Error("the rest of a body was forwarded as a request")
		}
	}))
	for _, path := range []string{"/", "/early"} {
		client := r.dial(t)
		send(t, client, []byte("POST "+path+" HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nGET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n"))
		if got := string(receiveEnd(t, client)); strings.Count(got, "HTTP/1.1 ") != 1 || !strings.Contains(got, "Connection: close") {
			t.Errorf("%s: got %q", path, got)
		}
	}
}
