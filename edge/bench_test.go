package edge

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkReload shows whether the time grows in proportion to the number of listeners.
func BenchmarkReload(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var listeners, upstreams strings.Builder
			for i := range n {
				fmt.Fprintf(&listeners, "  l%d: {bind: 127.0.0.1:0, protocol: tcp, upstream: u%d}\n", i, i)
				fmt.Fprintf(&upstreams, "  u%d: {endpoints: [{address: ECHO}]}\n", i)
			}
			h := startEdge(b, "admin: {bind: ''}\nlisteners:\n"+listeners.String()+"upstreams:\n"+upstreams.String(), Options{})
			for b.Loop() {
				if err := h.Reload(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/listener")
		})
	}
}

// BenchmarkReloadRoutes shows whether the time grows in proportion to the routes of one listener, each of which has its own upstream.
func BenchmarkReloadRoutes(b *testing.B) {
	for _, protocol := range []string{"mqtt", "auto", "http"} {
		for _, n := range []int{500, 2000, 8000} {
			b.Run(fmt.Sprint(protocol, "/", n), func(b *testing.B) {
				var routes, upstreams strings.Builder
				for i := range n {
					fmt.Fprintf(&routes, "      - {source: [10.0.%d.%d], upstream: u%d}\n", i/256, i%256, i)
					fmt.Fprintf(&upstreams, "  u%d: {endpoints: [{address: ECHO}], health: {active: {type: none}}}\n", i)
				}
				listener := "  l:\n    bind: 127.0.0.1:0\n    protocol: " + protocol + "\n    routes:\n" + routes.String()
				h := startEdge(b, "admin: {bind: ''}\nlisteners:\n"+listener+"upstreams:\n"+upstreams.String(), Options{})
				b.ReportAllocs()
				for b.Loop() {
					if err := h.Reload(); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/route")
			})
		}
	}
}
