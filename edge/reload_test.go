package edge

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAReloadReleasesThePreviousConfiguration(t *testing.T) {
	list := filepath.Join(t.TempDir(), "deny.txt")
	if err := os.WriteFile(list, []byte("192.0.2.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	resolver, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resolver.Close() })
	go func() {
		query := make([]byte, 1500)
		for {
			n, client, err := resolver.ReadFrom(query)
			if err != nil {
				return
			}
			query[2], query[3] = 0x81, 0x83 // The query becomes the response "no such name".
			resolver.WriteTo(query[:n], client)
		}
	}()
	h := startEdge(t, fmt.Sprintf(`
admin: {bind: 127.0.0.1:0}
access_log: {path: ""}
gossip: {bind: 127.0.0.1:0}
listeners:
  a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo, deny_file: %q, routes: [{source_file: %[1]q, refuse: true}]}
  web: {bind: 127.0.0.1:0, protocol: http, upstream: web}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
  #more
upstreams:
  echo:
    endpoints: [{address: ECHO}]
    rebalance: {disconnects_per_second: 1}
    health: {active: {type: tcp}, on_down: close}
  web: {gossip: web, dns: {name: web.test, port: 80, resolver: %q}}
  hooks: {endpoints: [{address: ECHO}], exhook: {}}
`, list, resolver.LocalAddr()), Options{})
	var previous []weak.Pointer[generation]
	for i := range 3 { // Each generation starts components that outlive it, and a connection.
		h.talk("a")
		previous = append(previous, weak.Make(h.current.Load()))
		if err := h.rewrite("#more", fmt.Sprintf("l%d: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo}\n  #more", i)); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "the previous generations are collected", func() bool {
		runtime.GC()
		return !slices.ContainsFunc(previous, func(p weak.Pointer[generation]) bool { return p.Value() != nil })
	})
}

func TestAReloadReleasesARemovedUpstreamOfCalls(t *testing.T) {
	for _, loops := range []int{portable, 1} {
		h := startEdge(t, `
admin: {bind: ""}
listeners: {hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: before}}
upstreams: {before: {endpoints: [{address: ECHO}], exhook: {}}}
`, Options{Loops: loops})
		removed := weak.Make(h.current.Load().upstreams["before"].calls.carrier)
		if err := h.rewrite("before", "after"); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "what was removed is collected", func() bool {
			runtime.GC()
			return removed.Value() == nil
		})
	}
}
