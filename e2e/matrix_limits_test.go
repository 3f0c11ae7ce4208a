package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

func limitPerAddress(r *rig) {
	r.start(setup{listener: "max_connections_per_ip: 1\nunlimited: [" + carol + "]"})
	first := r.mustServe(alice, hold)
	r.mustRefuse(alice, r.overLimit)
	r.awaitRecord(r.refusalsListed, alice, "max_connections_per_ip", 1)
	r.mustServe(bob, hold)
	r.mustServe(carol, hold)
	r.mustServe(carol, hold)
	first.Close()
	r.awaitServed(alice, reply)
}

func halfOpenLimit(r *rig) {
	r.start(setup{listener: "max_half_open: 1\n" + r.greetingTimeouts("1h")})
	check := func(slow net.Conn, sent string) {
		r.t.Helper()
		r.awaitActive("front", 1)
		if _, err := r.try(bob, reply); err == nil {
			r.t.Fatalf("a client was served while another one had sent only %s", sent)
		}
		slow.Close()
		r.awaitActive("front", 0)
	}
	slow, err := r.dialAs(alice)
	must.Succeed(r.t, err)
	check(slow, "no TLS handshake")
	for _, input := range r.halfOpen {
		check(r.send(alice, input), fmt.Sprintf("%q after TLS", input))
	}
	if r.listener("front").Refused["max_half_open"] == 0 {
		r.t.Errorf("clients were refused for other reasons: %v", r.listener("front").Refused)
	}
	r.awaitServed(alice, hold) // it is not half open any more
	r.awaitServed(bob, reply)
}

// memoryLimit lets the application flood clients that do not read. Their connections fit into the limit, but the responses do not.
func memoryLimit(r *rig) {
	const limit = 24 << 20 // an idle process uses half of it
	r.start(setup{prepare: func(e *edge) { e.cmd.Env = append(e.cmd.Env, fmt.Sprint("GOMEMLIMIT=", limit)) }})
	clients, streams, allowed := 550, 1, limit
	if r.multiplexed {
		// HTTP/2 leaves much garbage, and GOMEMLIMIT is a soft limit, which Go exceeds if its collector gets too little CPU time. Without
		// the budget, these streams take three to eight times the limit.
		clients, streams, allowed = 50, 16, limit*3/2
	}
	leave := r.overload(clients, streams, flood)
	leave()
	r.awaitServed(bob, reply)
	peak := r.peakMemory()
	r.t.Logf("mqedge used %d MiB", peak>>20)
	if peak > allowed && !testrace.Enabled { // the race detector's own memory does not count against the limit
		r.t.Errorf("mqedge used %d MiB with a limit of %d MiB", peak>>20, limit>>20)
	}
}

// peakMemory returns the most memory that the process has used, without the text of the program.
func (e *edge) peakMemory() int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", e.cmd.Process.Pid))
	must.Succeed(e.t, err)
	field := func(name string) int {
		found := regexp.MustCompile(name + `:\s+(\d+) kB`).FindSubmatch(status)
		if found == nil {
			e.t.Fatalf("the status of the process has no %s:\n%s", name, status)
		}
		n, _ := strconv.Atoi(string(found[1]))
		return n << 10
	}
	return field("VmHWM") - field("RssFile")
}

// openFilesLimit checks that clients cannot take the files that the admin address and EMQX's hooks need.
func openFilesLimit(r *rig) {
	const limit = 128
	r.start(setup{
		hooks:   startProvider(r.t, "127.0.0.1:0", "client.authenticate"),
		prepare: func(e *edge) { e.limitOpenFiles(limit) },
	})
	hooks := r.addr("hooks")
	streams := 1
	if r.multiplexed {
		streams = 4
	}
	leave := r.overload(limit, streams, hold)
	r.client = &http.Client{Timeout: patience()}
	r.call("GET", "/livez")
	node := startEMQX(r.t, hooks, "emqx@10.0.0.1", insecure.NewCredentials())
	eventually(r.t, func() string {
		if _, err := node.load(); err != nil {
			return fmt.Sprintf("an EMQX node that starts does not get its hooks: %v", err)
		}
		return ""
	})
	if strings.Contains(r.stderr.String()+r.stdout.String(), "too many open files") {
		r.t.Error("mqedge ran out of open files")
	}
	leave()
	r.awaitServed(bob, reply)
}
