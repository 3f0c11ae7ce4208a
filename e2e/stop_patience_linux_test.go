package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

const (
	quickStop    = "{}"
	patientStop  = "{deadline: 1h}" // It is quick too, but waits for requests and calls.
	firmwareSize = 1 << 20
	// slowSeconds is longer than a quick stop waits for requests and calls.
	slowSeconds = 14
)

// everySecond plays a slow peer.
func everySecond(times int, step func()) {
	ticks := time.Tick(time.Second)
	for range times {
		<-ticks
		step()
	}
}

func serveFirmware(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	if r.URL.Path != "/chunked" {
		w.Header().Set("Content-Length", fmt.Sprint(firmwareSize))
	}
	w.Write(make([]byte, firmwareSize))
}

// stopConfig returns a file with the listeners mqtt, http, https and hooks, and its hook server.
func stopConfig(t *testing.T, drain string) (string, *gate) {
	t.Helper()
	application := httptest.NewServer(http.HandlerFunc(serveFirmware))
	t.Cleanup(application.Close)
	pair := newAuthority(t).server()
	hooks := startGate(t, strings.Split(earlyHooks+", client.authenticate", ", ")...)
	return fmt.Sprintf(`
drain: %s
listeners:
  mqtt: {bind: %q, upstream: emqx}
  https: {bind: "127.0.0.1:0", protocol: http, upstream: application, tls: {certificates: [{cert_file: %s, key_file: %s}]}}
  http: {bind: "127.0.0.1:0", protocol: http, upstream: application}
  hooks: {bind: "127.0.0.1:0", protocol: grpc, upstream: hooks}
upstreams:
  emqx: {endpoints: %s}
  application: {endpoints: %s}
  hooks: {endpoints: %s, exhook: {timeout: 1m, early_ack: [%s]}}
`, drain, testport.Reserve(t), pair.cert, pair.key, endpoints(startFake(t, acknowledge).address()),
		endpoints(application.Listener.Addr().String()), endpoints(hooks.addr), earlyHooks), hooks
}

func startWithDevice(t *testing.T, drain string) (*edge, *gate) {
	t.Helper()
	config, hooks := stopConfig(t, drain)
	e := start(t, config)
	mustConnect(t, e.addr("mqtt"), nil, "device")
	return e, hooks
}

// beginDownload uses a small receive buffer, so that the edge sees small reads as it would on a slow network.
func (e *edge) beginDownload(scheme, path string) io.Reader {
	e.t.Helper()
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
	}}
	transport := &http.Transport{
		DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
	response, err := (&http.Client{Transport: transport}).Get(scheme + "://" + e.addr(scheme) + path)
	must.Succeed(e.t, err)
	e.t.Cleanup(func() { response.Body.Close() })
	return response.Body
}

func finishSlowly(t *testing.T, download io.Reader) {
	t.Helper()
	everySecond(slowSeconds, func() { must.Value(io.CopyN(io.Discard, download, 3000))(t) })
	must.Value(io.Copy(io.Discard, download))(t)
}

// queueLifecycles has the edge acknowledge the notifications of one client.
func (e *edge) queueLifecycles(times int) *emqx {
	e.t.Helper()
	node := startEMQX(e.t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	must.Value(node.load())(e.t)
	node.notifyAll(1, times)
	return node
}

// beginCall makes a call that the hook server holds until its gate opens.
func (e *edge) beginCall(hooks *gate) <-chan error {
	e.t.Helper()
	node := e.queueLifecycles(0)
	node.timeout = time.Minute
	result := make(chan error, 1)
	go func() { result <- node.notify("OnClientAuthenticate", "device") }()
	eventually(e.t, func() string {
		if hooks.calls.Load() == 0 {
			return "the call has not arrived"
		}
		return ""
	})
	return result
}

func TestAQuickStopGivesUpRequestsAndCallsWhetherTheyMakeProgressOrNot(t *testing.T) {
	t.Parallel()
	e, hooks := startWithDevice(t, quickStop)
	e.beginCall(hooks)
	slow := e.beginDownload("http", "/")
	e.beginDownload("http", "/chunked")
	e.beginDownload("https", "/")
	upload := must.Value(net.Dial("tcp", e.addr("http")))(t)
	defer upload.Close()
	io.WriteString(upload, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n")
	must.Value(upload.Read(make([]byte, 100)))(t)
	e.signal(syscall.SIGTERM)
	for ticks := time.Tick(time.Second); !strings.Contains(e.stderr.String(), "cutting off"); <-ticks {
		must.Value(io.CopyN(io.Discard, slow, 3000))(t)
	}
	expectExit(e, 0)
	e.awaitLog("cutting off HTTP requests", "connections=4", "mqedge upgrade", "drain.deadline")
	e.awaitLog("cutting off gRPC calls", "connections=1")
}

func TestLongAQuickStopGivesUpStalledNotifications(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*gate){"frozen": func(*gate) {}, "dead": (*gate).Stop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, hooks := startWithDevice(t, patientStop)
			e.queueLifecycles(1)
			fail(hooks)
			e.signal(syscall.SIGTERM)
			expectExit(e, 0)
			e.awaitLog("dropping early-acknowledged", "upstream=hooks", "notifications=4", "mqedge upgrade")
		})
	}
}

func TestLongARaisedDeadlineMakesAQuickStopWaitForRequestsAndCalls(t *testing.T) {
	t.Parallel()
	e, hooks := startWithDevice(t, patientStop)
	result := e.beginCall(hooks)
	slow, paused := e.beginDownload("http", "/"), e.beginDownload("https", "/")
	e.signal(syscall.SIGTERM)
	finishSlowly(t, slow)
	must.Value(io.Copy(io.Discard, paused))(t)
	close(hooks.open)
	must.Succeed(t, <-result)
	expectExit(e, 0)
}

func TestLongAQuickStopWaitsForASlowBacklog(t *testing.T) {
	t.Parallel()
	const times = 5
	e, hooks := startWithDevice(t, quickStop)
	e.queueLifecycles(times)
	e.signal(syscall.SIGTERM)
	everySecond(slowSeconds, func() {
		select {
		case hooks.open <- struct{}{}:
		case <-e.ended:
		}
	})
	close(hooks.open)
	expectExit(e, 0)
	checkOrder(t, 1, times, hooks.provider)
}

func TestAQuickStopWaitsForAHookServerThatRestarts(t *testing.T) {
	t.Parallel()
	e, hooks := startWithDevice(t, quickStop)
	e.queueLifecycles(5)
	hooks.Stop()
	e.awaitLog("cannot connect to a hook server")
	e.signal(syscall.SIGTERM)
	e.awaitLog("msg=draining")
	e.awaitMetric(`mqedge_connections_active{listener="mqtt"}`, 0)
	restarted := startProvider(t, hooks.addr, hooks.hooks...)
	expectExit(e, 0)
	checkOrder(t, 1, 5, restarted)
}

func TestLongAStopThatKeepsNoDeviceOfflineWaitsUntilTheDeadline(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		drain   string
		devices int
	}{"without devices": {"{deadline: 30s}", 0}, "gradual": {"{over: 1s, deadline: 14s}", 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config, _ := stopConfig(t, c.drain)
			e := start(t, config)
			crowd(t, e, c.devices)
			e.beginDownload("http", "/")
			e.queueLifecycles(1)
			e.signal(syscall.SIGTERM)
			e.awaitLog("drain.deadline reached; closing")
			e.awaitLog("drain.deadline reached before", "notifications=4")
			expectExit(e, 0)
		})
	}
}

func TestLongAReplacedProcessWaitsUntilTheDeadlineAndLogsOnlyWhatItCuts(t *testing.T) {
	t.Parallel()
	config, _ := stopConfig(t, "{deadline: 30s}")
	l := startUpgradable(t, config)
	mustConnect(t, l.addr("mqtt"), nil, "device")
	l.beginDownload("http", "/")
	l.upgrade()
	l.awaitLog("drain.deadline reached; closing")
	l.awaitLog("msg=stopped")
	if log := l.stderr.String(); strings.Count(log, "drain.deadline reached") != 1 {
		t.Errorf("no calls or notifications were left, but the log is:\n%s", log)
	}
}

func TestLongAQuickStopDoesNotWaitForThePreviousContainer(t *testing.T) {
	t.Parallel()
	config, _ := stopConfig(t, patientStop)
	h := newContainerHost(t, config)
	first := h.serving()
	mustConnect(t, first.addr("mqtt"), nil, "device")
	download := first.beginDownload("http", "/")
	second := h.waiting()
	h.command("upgrade", 0, "upgraded")
	second.signal(syscall.SIGTERM)
	expectExit(second, 0)
	mustConnect(t, h.serving().addr("mqtt"), nil, "device")
	finishSlowly(t, download)
	expectExit(first, 0)
}

func TestLongAQuickStopGivesUpTheRequestsOfThePreviousProcess(t *testing.T) {
	t.Parallel()
	quickStopGivesUpPreviousRequests(t, mqedge, mqedge)
}

func TestCompatAQuickStopGivesUpTheRequestsOfAnotherVersion(t *testing.T) {
	asUpgradeAndRollback(t, quickStopGivesUpPreviousRequests)
}

func quickStopGivesUpPreviousRequests(t *testing.T, first, second string) {
	config, _ := stopConfig(t, quickStop)
	l := startUpgradableWith(t, first, config)
	mustConnect(t, l.addr("mqtt"), nil, "device")
	download := l.beginDownload("http", "/")
	l.install(second)
	l.upgrade()
	l.kill(syscall.SIGTERM)
	l.awaitLog("connections of the previous process", "connections=1", "mqedge upgrade")
	l.awaitEnd(l.current())
	must.Value(io.Copy(io.Discard, download))(t) // Only systemd would kill the previous process.
}
