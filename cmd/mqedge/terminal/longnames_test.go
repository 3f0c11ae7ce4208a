package terminal

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/test/must"
)

// Commands need the whole name.
func TestStatusShowsTheWholeNameOfANodeOfAnyLength(t *testing.T) {
	for length := 1; length <= 70; length++ {
		for _, addresses := range [][]string{{"10.0.0.1:1883"}, {"10.0.0.1:1883", "10.0.0.1:1884"}} {
			node := "<" + strings.Repeat("n", length) + ">"
			u := admin.Upstream{Name: "emqx"}
			for _, address := range addresses {
				u.Endpoints = append(u.Endpoints, admin.Endpoint{Address: address, Node: node, State: admin.Up})
			}
			var text strings.Builder
			must.Succeed(t, Render(&text, admin.Status{Upstreams: []admin.Upstream{u}}, 80))
			if strings.Count(text.String(), node) != 1 {
				t.Fatalf("want %s once in:\n%s", node, &text)
			}
		}
	}
}
