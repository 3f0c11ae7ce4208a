package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// restarting is a configuration with fixed addresses, which the next process needs too.
const restarting = `
admin: {bind: %q}
drain: {%s}
listeners:
  mqtt: {bind: %q, upstream: emqx}
  hooks: {bind: %q, protocol: grpc, upstream: hooks}
upstreams:
  emqx: {endpoints: %s}
  hooks: {exhook: {}, endpoints: %s}
`

// caller makes an EMQX node call a hook continuously.
type caller struct {
	good, failed atomic.Int64
	last         atomic.Pointer[error]
}

func startCaller(t testing.TB, node *emqx) *caller {
	c := new(caller)
	over := make(chan struct{})
	var working sync.WaitGroup
	working.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-over:
				return
			default:
			}
			if _, err := node.authenticate(fmt.Sprint("device-", n)); err != nil {
				c.last.Store(&err)
				c.failed.Add(1)
			} else {
				c.good.Add(1)
			}
		}
	})
	t.Cleanup(func() {
		close(over)
		working.Wait()
	})
	return c
}

// works waits for 20 successful calls. No call may fail meanwhile.
func (c *caller) works(t testing.TB, when string) {
	t.Helper()
	good, failed := c.good.Load(), c.failed.Load()
	eventually(t, func() string {
		if c.failed.Load() > failed {
			t.Fatalf("%s: a call failed: %v", when, *c.last.Load())
		}
		if c.good.Load() < good+20 {
			return when + ": too few calls"
		}
		return ""
	})
}

// recovers waits until calls succeed again. Without a socket of systemd, calls fail until the next process has the address, and then
// until gRPC tries to connect again.
func (c *caller) recovers(t testing.TB) {
	t.Helper()
	good := c.good.Load() + 1 // the old process may have answered one more
	eventually(t, func() string {
		if c.good.Load() <= good {
			return "no call succeeds after the restart"
		}
		return ""
	})
	c.works(t, "after the restart")
}

func TestLongARestartDuringALongDrainKeepsServingHooks(t *testing.T) {
	t.Parallel()
	node, hooks := startFake(t, acknowledge), startProvider(t, "127.0.0.1:0", "client.authenticate")
	mqtt, calls := deadAddress(t), deadAddress(t)
	config := fmt.Sprintf(restarting, deadAddress(t), "over: 1h, deadline: 2h", mqtt, calls, endpoints(node.address()), endpoints(hooks.addr))
	old := start(t, config)
	stays := crowd(t, old, 3)
	emqx := startEMQX(t, calls, "emqx@10.0.0.1", insecure.NewCredentials())
	_, err := emqx.load()
	must.Succeed(t, err)
	caller := startCaller(t, emqx)
	caller.works(t, "before the restart")

	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")
	next := newEdge(t, config)
	next.launch()
	next.awaitLog("address is in use by another process", "listeners.hooks.bind", calls, "draining=true")
	next.awaitLog("address is in use by another process", "admin.bind")
	next.awaitLog("msg=serving", "listener=mqtt")
	mustConnect(t, mqtt, nil, "new") // accepted by the new process, since the old one only drains
	if old.hasEnded() {
		t.Fatal("the old process has ended before its clients")
	}
	caller.works(t, "while clients leave")

	for _, d := range stays {
		d.Close()
	}
	if code := old.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	next.awaitLog("now listening on it", "listeners.hooks.bind")
	next.awaitReady()
	caller.recovers(t)
	t.Logf("%d calls were answered, %d failed", caller.good.Load(), caller.failed.Load())
}

func TestLongWithASystemdSocketCallsWaitForTheNextProcess(t *testing.T) {
	t.Parallel()
	m, node, hooks := newManager(t), startFake(t, acknowledge), startProvider(t, "127.0.0.1:0", "client.authenticate")
	mqtt, calls := listen(t, "tcp", "127.0.0.1:0"), listen(t, "tcp", "127.0.0.1:0")
	config := fmt.Sprintf(restarting, "127.0.0.1:0", "over: 1h, deadline: 2h", mqtt.Addr(), calls.Addr(), endpoints(node.address()), endpoints(hooks.addr))
	launch := func() *upgradable {
		l := newUpgradable(t, config)
		l.underSystemd(m, []string{"mqtt", "hooks"}, mqtt, calls)
		l.launch()
		l.awaitReady()
		return l
	}
	old := launch()
	stays := crowd(t, old.edge, 3)
	emqx := startEMQX(t, calls.Addr().String(), "emqx@10.0.0.1", insecure.NewCredentials())
	_, err := emqx.load()
	must.Succeed(t, err)
	caller := startCaller(t, emqx)
	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")
	caller.works(t, "while clients leave")
	late := dialWire(t, calls.Addr().String())
	late.authenticate("late")
	late.awaitAnswers(1)

	for _, d := range stays {
		d.Close()
	}
	if code := old.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	waits := dialWire(t, calls.Addr().String()) // in the accept queue of the kernel
	waits.authenticate("waits")
	launch()
	waits.awaitAnswers(1)
	caller.works(t, "after the restart")
	if n := caller.failed.Load(); n > 0 {
		t.Errorf("%d calls failed: %v", n, *caller.last.Load())
	}
}

func TestASecondInstanceReportsTheTakenAddress(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	config := fmt.Sprintf("admin: {bind: %q}\n%s", deadAddress(t), simple(deadAddress(t)))
	first := start(t, strings.Replace(config, "127.0.0.1:1", node.address(), 1))
	says, code := failedStart(t, config)
	if code != 1 || !containsAll(says, []string{"listeners.mqtt.bind", "address already in use", "ss -ltnp"}) {
		t.Errorf("exit code %d: %s", code, says)
	}
	mustConnect(t, first.addr("mqtt"), nil, "client")
}

func TestSIGTERMEndsAProcessThatWaitsForAnother(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	config := fmt.Sprintf("admin: {bind: %q}\ndrain: {delay: 1h}\n%s", deadAddress(t), simple(deadAddress(t)))
	old := start(t, strings.Replace(config, "127.0.0.1:1", node.address(), 1))
	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")
	next := newEdge(t, config)
	next.launch()
	next.awaitLog("required addresses are in use", "admin.bind", "draining=true")
	next.signal(syscall.SIGTERM)
	if code := next.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	old.signal(syscall.SIGTERM)
}

func TestAnAddressOfAnotherProcessIsReportedAndTakenOverLater(t *testing.T) {
	t.Parallel()
	m, node := newManager(t), startFake(t, acknowledge)
	taken := testport.ListenAt(t, "127.0.0.10:0")
	address := taken.Addr().String()
	config := fmt.Sprintf("listeners:\n  a: {bind: \"127.0.0.1:0\", upstream: emqx}\n  b: {bind: %q, upstream: emqx}\nupstreams:\n  emqx: {endpoints: %s}\n",
		address, endpoints(node.address()))
	e := newUpgradable(t, config)
	e.underSystemd(m, nil)
	e.launch()
	e.awaitLog("address is in use by another process", "listeners.b.bind", address, fmt.Sprintf("process %d", os.Getpid()))
	m.awaitMessages("READY=1\nSTATUS=2 listeners, 0 connections; waiting for addresses that another process uses: " + regexp.QuoteMeta(address))
	e.admin = adminURL.FindStringSubmatch(e.awaitLog("admin address"))[1]
	mustConnect(t, e.addr("a"), nil, "client")
	if status, body, err := e.request("GET", "/readyz", ""); status != 200 || !strings.Contains(body, "ready, but another process is using "+address) {
		t.Errorf("/readyz: %d %s %v", status, body, err)
	}
	if !e.hup() {
		t.Error("an address that is still awaited made a reload fail")
	}
	taken.Close()
	e.awaitLog("now listening on it", "listeners.b.bind")
	e.awaitReady()
	mustConnect(t, address, nil, "client")
}

func TestAnUpgradeHandsOverHooksAndClients(t *testing.T) {
	t.Parallel()
	node, hooks := startFake(t, acknowledge), startProvider(t, "127.0.0.1:0", "client.authenticate")
	l := startUpgradable(t, fmt.Sprintf(restarting, "127.0.0.1:0", "over: 1h, deadline: 2h", "127.0.0.1:0", "127.0.0.1:0", endpoints(node.address()), endpoints(hooks.addr)))
	stays := crowd(t, l.edge, 3)
	calls := l.addr("hooks")
	emqx := startEMQX(t, calls, "emqx@10.0.0.1", insecure.NewCredentials())
	_, err := emqx.load()
	must.Succeed(t, err)
	caller := startCaller(t, emqx)
	before := dialWire(t, calls)
	before.authenticate("device")
	before.awaitAnswers(1)
	l.upgrade()
	before.authenticate("device")
	before.awaitAnswers(2)
	caller.works(t, "after the upgrade")
	if code := l.exit(); code != 0 { // though drain.over is an hour
		t.Errorf("exit code %d of the old process", code)
	}
	for _, d := range stays {
		must.Succeed(t, d.ping())
	}
	if n := caller.failed.Load(); n > 0 {
		t.Errorf("%d calls failed: %v", n, *caller.last.Load())
	}
}

func TestLongADrainingEdgeKeepsTheProvidersThatItAnnounces(t *testing.T) {
	t.Parallel()
	c, node, hooks := newCluster(t), startFake(t, acknowledge), startProvider(t, "127.0.0.1:0", "client.authenticate")
	config := fmt.Sprintf(restarting, deadAddress(t), "over: 0s", deadAddress(t), deadAddress(t), endpoints(node.address()), "[]") +
		c.section(fmt.Sprintf("{service: hooks, address: %s}", hooks.addr))
	config = strings.Replace(config, "exhook: {}, endpoints: []", "exhook: {}, gossip: hooks", 1)
	old := c.prepare(config)
	old.launch()
	old.awaitReady()
	old.awaitEndpoints("hooks", hooks.addr)
	emqx := startEMQX(t, old.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	_, err := emqx.load()
	must.Succeed(t, err)
	caller := startCaller(t, emqx)
	caller.works(t, "before the restart")
	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")
	next := c.prepare(config)
	next.launch()
	if code := old.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	next.awaitReady()
	caller.recovers(t)
	if failed := caller.last.Load(); failed != nil && strings.Contains((*failed).Error(), "no server") {
		t.Errorf("a process without providers answered: %v", *failed)
	}
	t.Logf("%d calls were answered, %d failed", caller.good.Load(), caller.failed.Load())
}

func TestAReplacementServesAnnouncedEndpointsWhileTheOldProcessHasTheGossipPort(t *testing.T) {
	t.Parallel()
	c, node, later, mqtt := newCluster(t), startFake(t, acknowledge), startFake(t, acknowledge), deadAddress(t)
	config := fmt.Sprintf(`
admin: {bind: %q}
drain: {over: 1h, deadline: 2h}
listeners:
  mqtt: {bind: %q, upstream: emqx}
upstreams:
  emqx: {gossip: emqx}
`, deadAddress(t), mqtt) + c.section("")
	old, next := c.prepare(config), c.prepare(config)
	old.launch()
	c.agentWith(fmt.Sprintf("{service: emqx, address: %s}", node.address()))
	old.awaitReady()
	stays := crowd(t, old, 3)
	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")

	next.launch()
	var early *device
	eventually(t, func() string {
		if !strings.Contains(next.stderr.String(), "msg=serving") {
			return "the replacement has not started"
		}
		var err error
		if early, err = connect(mqtt, nil, "early"); err != nil {
			return err.Error()
		}
		return ""
	})
	defer early.Close()

	for _, d := range stays {
		d.Close()
	}
	old.exit()
	next.awaitLog("gossip started")
	next.awaitReady()
	c.agentWith(fmt.Sprintf("{service: emqx, address: %s}", later.address()))
	next.awaitEndpoints("emqx", node.address(), later.address())
	must.Succeed(t, early.ping())
}
