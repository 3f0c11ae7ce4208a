package endpoints

import (
	"context"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/balancer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// answering is a prober with a fixed answer.
type answering struct{ err error }

func (a *answering) Probe(context.Context, string) error { return a.err }

func set(addrs ...string) []balancer.Endpoint {
	var out []balancer.Endpoint
	for _, a := range addrs {
		out = append(out, balancer.Endpoint{Addr: a})
	}
	return out
}
