package intent

import "testing"

// An import names a node after its server in HAProxy, which other backends often have too.
func TestANodeMayShareItsNameWithEndpointsThatHaveNoNode(t *testing.T) {
	for other, want := range map[string]bool{
		"hashed far:1 static":     true,
		"hooks far:2 static":      true,
		"tls far:2 static":        true, // The drain warns if it has clients.
		"hooks 10.0.0.8:2 static": false,
		"b far:2 static n2":       false,
	} {
		e := newEdge(t, "one")
		e.onHost("10.0.0.1", "a far:1 static n1", other)
		for _, u := range e.View.Upstreams {
			u.Endpoints[0].Name = "n1"
		}
		s := e.state()
		target, err := s.Find(Target{Endpoint: "n1"})
		if got := target.Node == "n1"; got != want {
			t.Errorf("beside %s, n1 means the node: %t (%v), want %t", other, got, err, want)
		}
	}
}
