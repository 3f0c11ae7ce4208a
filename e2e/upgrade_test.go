package e2e

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestLongAnUpgradeUnderTrafficRefusesNoConnectionAndLosesNoMessage(t *testing.T) {
	t.Parallel()
	const publishers, rounds = 4, 2
	node := startBrokerWith(t, broker.Options{})
	l := startUpgradable(t, fmt.Sprintf(upgrading, "1s", endpoints(node.Addr()), ""))
	addr := l.addr("mqtt")

	var refused, connects atomic.Int64
	connectPaho := func(addr, id string, handler paho3.MessageHandler) paho3.Client {
		o := paho3.NewClientOptions().AddBroker("tcp://unused:1").SetClientID(id).SetProtocolVersion(4).SetCleanSession(false).
			SetAutoReconnect(true).SetMaxReconnectInterval(100 * time.Millisecond).SetConnectTimeout(patience())
		o.SetCustomOpenConnectionFn(func(*url.URL, paho3.ClientOptions) (net.Conn, error) {
			c, err := net.Dial("tcp", addr)
			connects.Add(1)
			if err != nil {
				refused.Add(1)
			}
			return c, err
		})
		o.SetDefaultPublishHandler(handler)
		c := paho3.NewClient(o)
		token := c.Connect()
		if !token.WaitTimeout(patience()) || token.Error() != nil {
			t.Fatalf("%s: %v", id, token.Error())
		}
		t.Cleanup(func() { c.Disconnect(0) })
		return c
	}
	var mu sync.Mutex
	got := make(map[string]bool)
	// The subscriber bypasses the edge, so that the test does not depend on messages that the broker stores.
	subscriber := connectPaho(node.Addr(), "subscriber", func(_ paho3.Client, m paho3.Message) {
		mu.Lock()
		defer mu.Unlock()
		got[string(m.Payload())] = true
	})
	if token := subscriber.Subscribe("t", 1, nil); !token.WaitTimeout(patience()) || token.Error() != nil {
		t.Fatal(token.Error())
	}

	over := make(chan struct{})
	var working sync.WaitGroup
	var sent atomic.Int64
	for p := range publishers {
		c := connectPaho(addr, fmt.Sprintf("publisher-%d", p), nil)
		working.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-over:
					return
				default:
				}
				began := time.Now()
				for { // send again what was lost with a connection
					token := c.Publish("t", 1, false, fmt.Sprintf("%d/%d", p, n))
					if token.WaitTimeout(patience()) && token.Error() == nil {
						break
					}
					if time.Since(began) > patience() {
						t.Errorf("publisher %d, message %d: %v", p, n, token.Error())
						return
					}
				}
				sent.Add(1)
			}
		})
	}
	var came atomic.Int64
	working.Go(func() { // devices that connect and disconnect
		for n := 0; ; n++ {
			select {
			case <-over:
				return
			default:
			}
			d, err := connect(addr, nil, fmt.Sprintf("device-%d", n))
			if err != nil {
				t.Errorf("device %d: %v", n, err)
				return
			}
			d.leave()
			came.Add(1)
		}
	})
	first := l.cmd.Process.Pid
	for range rounds {
		before, devices := sent.Load(), came.Load()
		l.upgrade()
		eventually(t, func() string {
			if now := sent.Load(); now < before+50 || came.Load() < devices+20 {
				return fmt.Sprintf("%d messages and %d devices since the upgrade", now-before, came.Load()-devices)
			}
			return ""
		})
	}
	if code := l.exit(); code != 0 || l.current() == first {
		t.Errorf("exit code %d of the first process; %d serves", code, l.current())
	}
	if code := l.awaitEnd(l.pids[0]); code > 0 {
		t.Errorf("exit code %d of the second process", code)
	}
	close(over)
	working.Wait()
	if n := connects.Load(); refused.Load() > 0 || n != publishers+1 {
		t.Errorf("%d clients connected %d times, %d were refused", publishers+1, n, refused.Load())
	}
	eventually(t, func() string {
		mu.Lock()
		defer mu.Unlock()
		if int64(len(got)) != sent.Load() {
			return fmt.Sprintf("%d of %d messages arrived", len(got), sent.Load())
		}
		return ""
	})
	if n := l.metrics()[`mqedge_upgrades_total{result="ok"}`]; n != rounds {
		t.Errorf("%v upgrades are counted", n)
	}
	t.Logf("%d messages, %d devices", sent.Load(), came.Load())
}

func TestAFailedUpgradeChangesNothing(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	config := fmt.Sprintf(upgrading, "0s", endpoints(node.address()), "")
	l := startUpgradable(t, config)
	d := mustConnect(t, l.addr("mqtt"), nil, "stays")
	failures := 0.0
	fails := func(words ...string) {
		t.Helper()
		seen := len(l.stderr.String())
		l.kill(syscall.SIGUSR2)
		failures++
		eventually(t, func() string {
			if n := l.metrics()[`mqedge_upgrades_total{result="failed"}`]; n != failures {
				return fmt.Sprintf("%v failed upgrades are counted, want %v", n, failures)
			}
			if text := l.stderr.String()[seen:]; !containsAll(text, append(words, "upgrade failed, this process goes on")) {
				return fmt.Sprintf("the log lacks %q: %s", words, text)
			}
			return ""
		})
		must.Succeed(t, d.ping())
		mustConnect(t, l.addr("mqtt"), nil, "new")
		if status, body, err := l.request("GET", "/readyz", ""); status != 200 {
			t.Errorf("/readyz: %d %s %v", status, body, err)
		}
	}
	l.configure("listeners: {mqtt: {bindd: 127.0.0.1:0}}\n")
	fails("mqedge.yaml:", "bindd")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer taken.Close()
	l.configure(config + fmt.Sprintf("  more: {endpoints: %s}\n", endpoints(node.address())))
	l.configure(fmt.Sprintf("listeners:\n  mqtt: {bind: [127.0.0.1:0, %q], upstream: emqx}\nupstreams:\n  emqx: {endpoints: %s}\n", taken.Addr(), endpoints(node.address())))
	fails("listeners.mqtt.bind", "address already in use")
	l.configure(config)

	writeProgram(t, l.binary, []byte("#!/bin/sh\nexit 7\n"))
	fails("exit status 7")
	const responsePipe = 4
	writeProgram(t, l.binary, fmt.Appendf(nil, "#!/bin/sh\necho serves >&%d\n", responsePipe)) // It dies before its hello.
	fails("failed before any connection had moved", "exited")
	writeProgram(t, l.binary, []byte("no program"))
	fails("exec format error")
	must.Succeed(t, os.Remove(l.binary))
	fails("no such file")

	l.install(mqedge)
	if !l.hup() {
		t.Error("a reload fails after failed upgrades")
	}
	l.upgrade()
	must.Succeed(t, d.ping())
	mustConnect(t, l.addr("mqtt"), nil, "after")
	if code := l.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestAnUpgradeIsRefusedWhileDrainingAndWhileAnotherIsUnderWay(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf(upgrading, "10s, delay: 1h", endpoints(node.address()), "")) // Only the second signal ends it.
	mustConnect(t, l.addr("mqtt"), nil, "stays")
	hang := []byte("#!/bin/sh\nexec sleep 3600\n")
	writeProgram(t, l.binary, hang)
	l.kill(syscall.SIGUSR2)
	l.awaitLog("msg=upgrading")
	l.kill(syscall.SIGUSR2)
	l.awaitLog("no upgrade", "already in progress")
	if status, body, _ := l.request("POST", "/api/v1/reload", ""); status != 422 || !containsAll(body, []string{"being upgraded"}) {
		t.Errorf("a reload during an upgrade: %d %s", status, body)
	}
	l.kill(syscall.SIGTERM) // kills the new process, and drains
	l.awaitLog("upgrade failed", "gave up waiting for the new process")
	l.awaitLog("msg=draining")
	eventually(t, func() string { // An upgrade logs its failure just before it ends, so a signal can still find it in progress.
		if containsAll(l.stderr.String(), []string{"shutting down"}) {
			return ""
		}
		l.kill(syscall.SIGUSR2)
		return "no upgrade was refused for the shutdown"
	})
	l.awaitLog("upgrade failed", "shutting down")
	l.kill(syscall.SIGTERM)
	if code := l.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestTLSSessionsResumeAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf("listeners:\n  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}\nupstreams:\n  emqx: {endpoints: %s}\n",
		pki.server().yaml(), endpoints(node.address())))
	clients := rememberingClients(pki)
	for _, client := range clients {
		resumes(t, l.edge, "mqtts", client)
	}
	l.upgrade()
	for version, client := range clients {
		if !resumes(t, l.edge, "mqtts", client) {
			t.Errorf("%s: a full handshake", tls.VersionName(version))
		}
	}
}

// A CBC cipher suite keeps a connection in the old process. systemd kills that when the new one ends.
func TestTheNewProcessEndsAfterTheClientsThatWereNotHandedOver(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf(`
drain: {over: 3s, deadline: 60s}
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {max_version: "1.2", cipher_suites: [TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA], certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(node.address())))
	client := pki.trusting()
	client.CipherSuites = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA}
	var devices []*device
	for i := range 4 { // the drain closes the last one after 2 s
		devices = append(devices, mustConnect(t, l.addr("mqtts"), client, fmt.Sprint("stays-", i)))
	}
	l.upgrade()
	l.kill(syscall.SIGTERM)
	if code := l.awaitEnd(l.current()); code > 0 {
		t.Errorf("exit code %d of the new process", code)
	}
	for i, d := range devices { // closed already
		d.SetDeadline(time.Now().Add(time.Second))
		if _, err := io.Copy(io.Discard, d); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("client %d was still connected when the new process ended", i)
		}
	}
	l.awaitLog(`could_not_move="4 with an old TLS version`)
}

func TestTheHealthStateOfEndpointsSurvivesAnUpgrade(t *testing.T) {
	t.Parallel()
	good, drained, dead := startFake(t, acknowledge), startFake(t, acknowledge), deadAddress(t)
	l := startUpgradable(t, fmt.Sprintf(upgrading, "0s", endpoints(good.address(), drained.address(), dead),
		", health: {passive: {max_fails: 1, fail_timeout: 10m}}"))
	for i := range 4 {
		mustConnect(t, l.addr("mqtt"), nil, fmt.Sprintf("client-%d", i))
	}
	if _, errs, code := run(t, "drain", "emqx", drained.address(), "--admin", l.admin); code != 0 {
		t.Fatal(errs)
	}
	l.upgrade()
	before, drainedBefore := good.came(), drained.came()
	for i := range 10 {
		mustConnect(t, l.addr("mqtt"), nil, fmt.Sprintf("again-%d", i))
	}
	if good.came() != before+10 || drained.came() != drainedBefore {
		t.Errorf("the healthy endpoint got %d clients, the drained one %d", good.came()-before, drained.came()-drainedBefore)
	}
	for name, n := range l.metrics() {
		if regexp.MustCompile(`connect_failures_total.*`+regexp.QuoteMeta(dead)).MatchString(name) && n > 0 {
			t.Errorf("%s: %v", name, n)
		}
	}
}
