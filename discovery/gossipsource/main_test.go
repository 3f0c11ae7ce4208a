package gossipsource

import (
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/balancer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func set(addrs ...string) []balancer.Endpoint {
	var out []balancer.Endpoint
	for _, a := range addrs {
		out = append(out, balancer.Endpoint{Addr: a})
	}
	return out
}

// wantPool compares the addresses of a pool's endpoints, in order.
func wantPool(t *testing.T, p *balancer.Pool, when string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range p.Members() {
		got = append(got, m.Addr)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", when, got, want)
	}
}
