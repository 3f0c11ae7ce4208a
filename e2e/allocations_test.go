package e2e

import (
	"crypto/tls"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

// Each allocation costs CPU time in the allocator, in the garbage collector and in page faults, and no functional test notices another one.
// So this test counts the objects that mqedge's own code allocates for one connection, from accepting it to its line in the access log.
// What Go's crypto packages allocate does not count, because it changes with each release of Go.
//
// If the test fails, it lists the lines that allocate. Remove the new allocation, or raise the limit and give the reason in the commit.
func TestLongAConnectionAllocatesFewObjectsInOwnCode(t *testing.T) {
	t.Parallel()
	const connections, devices = 200, 50 // With few client ids, the growth of the tables that count them stays small.

	// What writing a PROXY header with go-proxyproto allocates. The profile may show less, because Go combines the smallest objects.
	const plainHeader, tlsHeader = 6, 14
	for name, c := range map[string]struct {
		tls, resumes bool
		limit        int
	}{
		"without TLS":     {limit: 10 + plainHeader},
		"full handshake":  {tls: true, limit: 38 + tlsHeader},
		"resumed session": {tls: true, resumes: true, limit: 36 + tlsHeader},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pki := newAuthority(t)
			e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, pki.server().yaml(), endpoints(startBroker(t).Addr())))
			e.cmd.Env = append(e.cmd.Env, "GODEBUG=memprofilerate=1") // The heap profile then has every allocation.
			e.cmd.Env = append(e.cmd.Env, "GOGC=off")                 // Each collection would make the pools allocate again.
			e.launch()
			e.awaitReady()

			listener, config := "mqtt", (*tls.Config)(nil)
			if c.tls {
				listener, config = "mqtts", pki.trusting()
			}
			addr := e.addr(listener)
			for i := range connections {
				if c.tls && (!c.resumes || i == 0) { // A client with an empty cache asks for a ticket, and has none to offer.
					config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
				}
				must.Value(connect(addr, config, fmt.Sprintf("device-with-a-long-id-%d", i%devices)))(t).Close()
			}
			e.awaitActive(listener, 0)
			if c.resumes {
				e.awaitMetric(`mqedge_tls_handshakes_total{listener="mqtts",result="resumed"}`, connections-1)
			}

			// The profile as text would cost the edge seconds of CPU time, and on a busy host outlast the admin address's write timeout.
			heap := must.Value(profile.ParseData([]byte(e.call("GET", "/debug/pprof/heap?gc=1"))))(t)
			total, listing := perConnection(ownAllocations(heap), connections)
			limit := c.limit
			if testrace.Enabled && c.tls {
				limit += 2 // The race detector turns off an optimisation of slices.Grow, which the setup calls for CONNECT and for CONNACK.
			}
			if total == 0 || total > limit {
				t.Errorf("a connection allocates %d objects in mqedge's own code, want 1 to %d:\n%s", total, limit, listing)
			}
		})
	}
}

// ownAllocations returns how many objects each line of mqedge's code has allocated in the event loops.
func ownAllocations(heap *profile.Profile) map[string]int {
	isLoop := func(frame profile.Line) bool {
		name := frame.Function.Name
		return strings.HasSuffix(name, "relay.(*loop).run") || strings.HasSuffix(name, "relay.(*coroutine).body")
	}
	byLine := make(map[string]int)
	for _, sample := range heap.Sample {
		var stack []profile.Line // The innermost frame comes first.
		for _, location := range sample.Location {
			stack = append(stack, location.Line...)
		}
		if !slices.ContainsFunc(stack, isLoop) {
			continue
		}
		line, isOwn := allocatingLine(stack)
		dependsOnTiming := strings.HasPrefix(line, "relay/handshakequeue") // A client whose ClientHello is late joins the queue twice.
		if isOwn && !dependsOnTiming {
			byLine[line] += int(sample.Value[0]) // The first value is alloc_objects.
		}
	}
	return byLine
}

// allocatingLine returns the innermost line of mqedge's code in a stack, unless that line has called a crypto package.
func allocatingLine(stack []profile.Line) (line string, isOwn bool) {
	for _, frame := range stack {
		switch f := frame.Function; {
		case strings.HasPrefix(f.Name, "crypto"):
			return "", false
		case strings.HasPrefix(f.Name, "github.com/mqedge/"):
			return fmt.Sprintf("%s/%s:%d", path.Base(path.Dir(f.Filename)), path.Base(f.Filename), frame.Line), true
		}
	}
	return "", false
}

// perConnection adds up the allocations of one connection, and lists them by line. It rounds each line's number, so that allocations which
// only a few connections cause, such as those of a growing table, do not count.
func perConnection(byLine map[string]int, connections int) (total int, listing string) {
	for _, line := range slices.Sorted(maps.Keys(byLine)) {
		if n := (byLine[line] + connections/2) / connections; n > 0 {
			total += n
			listing += fmt.Sprintf("%3d %s\n", n, line)
		}
	}
	return total, listing
}
