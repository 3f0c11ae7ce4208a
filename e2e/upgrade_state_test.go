package e2e

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEventsAndPlotsSurviveAnUpgrade(t *testing.T) {
	t.Parallel()
	type event struct {
		ID   uint64
		Text string
	}
	type events struct {
		Last   uint64 `json:"last_id"`
		Events []event
	}
	type history struct {
		Listeners []struct{ Active []float64 }
	}
	type upstream struct {
		Endpoints []struct {
			Peak  int    `json:"peak_connections"`
			Since string `json:"counted_since"`
		}
	}
	type listener struct {
		Served int `json:"served_total"`
	}
	node := startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf(upgrading, "0s", endpoints(node.address()), ""))
	plotsTheClient := func() string {
		if h := fetch[history](l.edge, "/api/v1/history"); len(h.Listeners) != 1 || !slices.Contains(h.Listeners[0].Active, 1) {
			return fmt.Sprintf("the history lacks the client: %v", h)
		}
		if h := fetch[struct{ Max history }](l.edge, "/api/v1/history/day").Max; len(h.Listeners) != 1 || !slices.Contains(h.Listeners[0].Active, 1) {
			return fmt.Sprintf("the day lacks the client: %v", h)
		}
		return ""
	}
	device := mustConnect(t, l.addr("mqtt"), nil, "plotted")
	eventually(t, plotsTheClient)
	device.Close()
	l.awaitActive("mqtt", 0)
	if got := fetch[[]listener](l.edge, "/api/v1/listeners")[0].Served; got != 1 {
		t.Errorf("%d connections were served, want 1", got)
	}
	totals := fetch[[]upstream](l.edge, "/api/v1/upstreams")[0].Endpoints[0]
	before := fetch[events](l.edge, "/api/v1/events")

	l.upgrade()
	l.exit()
	if got := fetch[[]upstream](l.edge, "/api/v1/upstreams")[0].Endpoints[0]; got != totals || got.Peak != 1 {
		t.Errorf("the endpoint has the totals %+v, and had %+v", got, totals)
	}
	if complaint := plotsTheClient(); complaint != "" {
		t.Error(complaint)
	}
	if after := fetch[events](l.edge, "/api/v1/events"); !slices.Contains(after.Events, before.Events[0]) {
		t.Errorf("the event %v is not among %v", before.Events[0], after.Events)
	}
	var since []string
	for _, e := range fetch[events](l.edge, fmt.Sprint("/api/v1/events?since=", before.Last)).Events {
		since = append(since, e.Text)
	}
	// The old process logs the first one after it has saved its state, and the new process logs the second one.
	if len(since) == 0 || since[0] != "upgrading" || !slices.Contains(since, "upgraded") {
		t.Errorf("the events since the cursor are %q", since)
	}
}

func TestLongConnectionsOfRenamedListenersAndUpstreamsSurviveUpgrades(t *testing.T) {
	t.Parallel()
	for name, rename := range map[string]func(*edge, string){"by a reload": (*edge).reload, "by the upgrade": (*edge).configure} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := startFake(t, acknowledge)
			config := fmt.Sprintf(upgrading, "0s", fmt.Sprintf("[{address: %q, name: node1}]", node.address()), "")
			l := startUpgradable(t, config)
			device := mustConnect(t, l.addr("mqtt"), nil, "stays")
			rename(l.edge, strings.NewReplacer("emqx", "brokers", "mqtt", "devices").Replace(config))
			l.upgrade()
			l.exit()
			second := l.current()
			l.upgrade()
			l.awaitEnd(second)
			must.Succeed(t, device.ping())
			list := l.call("GET", "/api/v1/connections")
			if !containsAll(list, []string{`"stays"`, `"mqtt"`, `"emqx"`, `"node1"`}) {
				t.Errorf("the connection has lost its names: %s", list)
			}

			l.configure(config)
			l.call("POST", "/api/v1/reload")
			l.awaitActive("mqtt", 1)
			if n := l.endpoint("emqx", node.address()).Connections; n != 1 {
				t.Errorf("the upstream has returned with %d connections, want 1", n)
			}
		})
	}
}

// blockedPipe returns a pipe that is full, and that nobody reads.
func blockedPipe(t *testing.T) *os.File {
	t.Helper()
	var ends [2]int
	syscall.ForkLock.RLock()
	err := syscall.Pipe(ends[:])
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	syscall.ForkLock.RUnlock()
	must.Succeed(t, err)
	r, w := os.NewFile(uintptr(ends[0]), "unread"), os.NewFile(uintptr(ends[1]), "blocked")
	t.Cleanup(func() { r.Close(); w.Close() })
	must.Succeed(t, syscall.SetNonblock(ends[1], true))
	for err == nil {
		_, err = syscall.Write(ends[1], []byte{'\n'})
	}
	must.Succeed(t, syscall.SetNonblock(ends[1], false))
	return w
}

func TestLongABlockedLogDoesNotBlockAStartAnUpgradeOrAStop(t *testing.T) {
	t.Parallel()
	// The process cannot log its addresses or the id of its successor, so it reports to a syslog server as well.
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	must.Succeed(t, err)
	t.Cleanup(func() { server.Close() })
	node := startFake(t, acknowledge)
	l := newUpgradable(t, fmt.Sprintf(upgrading+"log: {syslog: {address: \"udp://%s\"}}\n", "0s", endpoints(node.address()), "", server.LocalAddr()))
	go func() {
		for line := make([]byte, 8<<10); ; {
			n, _, err := server.ReadFrom(line)
			if err != nil {
				return
			}
			fmt.Fprintf(l.stderr, "%s\n", line[:n])
		}
	}()
	l.cmd.Stdout = blockedPipe(t)
	l.cmd.Stderr = l.cmd.Stdout
	l.edge.launch()
	t.Cleanup(l.endLast)
	l.awaitReady()
	device := mustConnect(t, l.addr("mqtt"), nil, "stays")
	l.upgrade()
	if code := l.exit(); code != 0 {
		t.Errorf("exit code %d of the old process", code)
	}
	must.Succeed(t, device.ping())
	l.kill(syscall.SIGTERM)
	if code := l.awaitEnd(l.current()); code > 0 {
		t.Errorf("exit code %d of the new process", code)
	}
}

func TestAFailedStartEndsThoughTheLogIsBlocked(t *testing.T) {
	t.Parallel()
	e := newEdge(t, "listeners: 7\n")
	e.cmd.Stderr = blockedPipe(t)
	e.launch()
	if code := e.exit(); code != 2 {
		t.Errorf("exit code %d, want 2", code)
	}
}
