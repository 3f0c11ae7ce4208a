package probe_test

import (
	"context"
	"testing"

	"github.com/mqedge/mqedge/proxy/probe"
)

// noting keeps the address that it was to ask.
type noting struct{ addr string }

func (n *noting) Probe(_ context.Context, addr string) error {
	n.addr = addr
	return nil
}

func TestACheckMayAskAtAnotherPort(t *testing.T) {
	asked := &noting{}
	for port, want := range map[int]string{0: "[::1]:1883", 18083: "[::1]:18083"} {
		if err := (probe.AtPort{Port: port, Prober: asked}).Probe(t.Context(), "[::1]:1883"); err != nil || asked.addr != want {
			t.Errorf("%d: asked %s, %v", port, asked.addr, err)
		}
	}
	if err := (probe.AtPort{Port: 1, Prober: asked}).Probe(t.Context(), "no port"); err == nil {
		t.Error("an address without a port")
	}
}
