package ws

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

func TestAHealthCheckIsNoUpgrade(t *testing.T) {
	for name, in := range map[string]string{
		"AWS":           lines("GET /health HTTP/1.1", "Host: 10.0.0.1:8083", "Connection: close", "User-Agent: ELB-HealthChecker/2.0", "Accept-Encoding: gzip, compressed"),
		"HAProxy":       lines("GET /health HTTP/1.0"),
		"httpchk":       lines("OPTIONS /health HTTP/1.0"),
		"HEAD":          lines("HEAD /health HTTP/1.1", "Host: x"),
		"keep-alive":    lines("GET /health HTTP/1.1", "Host: x", "Connection: keep-alive"),
		"with a query":  lines("GET /health?from=lb1 HTTP/1.1", "Host: x"),
		"a URL":         lines("GET http://x/health HTTP/1.1", "Host: x"),
		"curl --http2":  lines("GET /health HTTP/1.1", "Host: x", "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMA"),
		"no handshake":  lines("GET /health HTTP/1.1", "Host: x", "Connection: Upgrade", "Upgrade: websocket, h2c"),
		"without Host":  lines("GET /health HTTP/1.1"),
		"with a length": lines("GET /health HTTP/1.1", "Host: x", "Content-Length: 0"),
	} {
		for how, r := range map[string]io.Reader{"at once": strings.NewReader(in), "byte by byte": iotest.OneByteReader(strings.NewReader(in))} {
			if _, _, err := ReadRequest(r, MaxUpgrade, "/health"); err != ErrHealthCheck {
				t.Errorf("%s, %s: %v", name, how, err)
			}
			if more, _ := io.ReadAll(r); len(more) > 0 { // closing with unread bytes would be a reset
				t.Errorf("%s, %s: %q was not read", name, how, more)
			}
		}
		if _, _, err := ReadRequest(strings.NewReader(in), MaxUpgrade, ""); err == ErrHealthCheck {
			t.Errorf("%s is a health check without a path for it", name)
		}
	}
}

func TestOnlyTheHealthPathIsForHealthChecks(t *testing.T) {
	for in, status := range map[string]int{
		lines("GET / HTTP/1.1", "Host: x"):                                           426,
		lines("GET /health/ HTTP/1.1", "Host: x"):                                    426,
		lines("GET / HTTP/1.0"):                                                      400,
		lines("POST /health HTTP/1.1", "Host: x"):                                    405,
		lines("OPTIONS / HTTP/1.1", "Host: x"):                                       405,
		lines("GET /health HTTP/2.0", "Host: x"):                                     400,
		lines("HEAD /health HTTP/1.1", "Upgrade: websocket", "Sec-WebSocket-Key: a"): 405,
	} {
		_, _, err := ReadRequest(strings.NewReader(in), MaxUpgrade, "/health")
		if refusal, ok := err.(*RefusalError); !ok || refusal.Status != status {
			t.Errorf("%q: %v, want %d", in, err, status)
		}
	}
	if u, _, err := ReadRequest(strings.NewReader(lines(sampleRequest...)), MaxUpgrade, "/mqtt"); err != nil || u.Target == "" {
		t.Errorf("an upgrade at the health path: %v", err)
	}
}

func TestTheAnswerToAHealthCheckEndsTheConnection(t *testing.T) {
	for ready, status := range map[bool]int{true: 200, false: 503} {
		for _, method := range []string{"GET", "HEAD"} {
			r := bufio.NewReader(bytes.NewReader(AppendHealth(nil, ready)))
			got, err := http.ReadResponse(r, &http.Request{Method: method})
			if err != nil || got.StatusCode != status || !got.Close || got.ContentLength != 0 || r.Buffered() > 0 {
				t.Errorf("%s while ready is %v: %+v, %v", method, ready, got, err)
			}
		}
	}
}
