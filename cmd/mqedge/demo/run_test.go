package demo

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// goValue matches what fmt makes of a struct, a map, a pointer, a wrong verb and a duration that is not rounded. It does not match
// YAML such as {address: x}, which a table shows if it is printed just after a reload.
var goValue = regexp.MustCompile(`[ =]&?\{\w+([^\w:]|:\S)|map\[|0x[0-9a-f]{8}|<nil>|%!|\.\d{4,}m?s`)

// quotedLog matches the table's line from the edge's log. The edge chooses its format, as in longest_pause=1.2381s.
var quotedLog = regexp.MustCompile(`(?m)^ +edge's log .*$`)

func TestThePlanHasRoundDurations(t *testing.T) {
	if p := planFor(14 * time.Second); goValue.MatchString(p.drainOver.String() + p.failTimeout.String()) {
		t.Errorf("got %+v", p)
	}
}

func TestEverythingPromisedComesTrueAndNothingIsLeft(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("TMPDIR", folder)
	out := new(testlog.Buffer)
	if err := Run(context.Background(), Options{Out: out, Duration: minDuration, Version: "1.2.3", Loops: 1}); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	text := out.String()
	for _, p := range newPromises().all() {
		if !strings.Contains(unwrapped(text), "✓ "+p.text+": ") {
			t.Errorf("not kept, or not said: %s", p.text)
		}
	}
	added := loopback("127.0.0.14")
	for _, want := range []string{"mqedge 1.2.3", "mosquitto_sub --cafile " + folder, "Broker 2 (127.0.0.", "gossip      edge at 127.0.0.1:", "broker 4    " + added + ":", "Broker 4 (" + added, "○ down", "connection refused",
		"Hook server 2 (127.0.0.", "hook calls  "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in the output", want)
		}
	}
	if raw := goValue.FindString(quotedLog.ReplaceAllString(text, "")); raw != "" {
		t.Errorf("the output has the Go value %q", raw)
	}
	if strings.Contains(text, "\x1b") {
		t.Error("control characters for a terminal that there is not")
	}
	if t.Failed() {
		t.Log(text)
	}
	nothingIsLeft(t, text, folder)
}

func TestTheTableAppearsAndCtrlCLeavesNothing(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("TMPDIR", folder)
	out := new(testlog.Buffer)
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, Options{Out: out, Loops: 1}) }()
	testwait.Until(t, "the first table appears", func() bool { return out.Count("ENDPOINT") > 0 })
	dashboard := regexp.MustCompile(`Dashboard: (http://\S+)`).FindStringSubmatch(out.String())
	if dashboard == nil {
		t.Fatalf("no address of the dashboard:\n%s", out)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if answer, err := (&http.Client{Transport: transport}).Get(dashboard[1]); err != nil {
		t.Error(err)
	} else if answer.Body.Close(); answer.StatusCode != http.StatusOK {
		t.Errorf("the dashboard answers %s", answer.Status)
	}
	interrupt()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(testwait.Patience):
		t.Fatal("it does not end")
	}
	text := out.String()
	if !strings.Contains(text, "– a broker that returns gets connections again: not reached") {
		t.Errorf("it does not say what it did not come to:\n%s", text)
	}
	nothingIsLeft(t, text, folder)
}

func TestItEndsWhenNobodyReadsAnyMore(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("TMPDIR", folder)
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- Run(context.Background(), Options{Out: w}) }()
	greeting := make([]byte, 1<<10)
	n, err := r.Read(greeting)
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Close()
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(testwait.Patience):
		t.Fatal("it does not end")
	}
	nothingIsLeft(t, string(greeting[:n]), folder)
}

func nothingIsLeft(t *testing.T, text, folder string) {
	t.Helper()
	if leaked := findLeaks(); leaked != nil {
		t.Error(leaked)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) > 0 {
		t.Errorf("left in the folder for temporary files: %v, %v", left, err)
	}
	addresses := regexp.MustCompile(`(?:-h|://|--admin|broker \d|hooks \d) *(127[0-9.]+)(?: -p |:)(\d+)`).FindAllStringSubmatch(text, -1)
	if len(addresses) == 0 {
		t.Error("no address in the output")
	}
	open := boundAddresses() // A connection could reach another process that has got the port meanwhile.
	for _, m := range addresses {
		if addr := net.JoinHostPort(m[1], m[2]); open[addr] {
			t.Errorf("%s is still open", addr)
		}
	}
}

// boundAddresses returns the IPv4 addresses of the sockets of this process.
func boundAddresses() map[string]bool {
	all := make(map[string]bool)
	for fd := range 4096 {
		name, _ := syscall.Getsockname(fd) // nil for anything but a socket
		if a, ok := name.(*syscall.SockaddrInet4); ok {
			all[netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port)).String()] = true
		}
	}
	return all
}

// unwrapped takes back what wrap did.
func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }
