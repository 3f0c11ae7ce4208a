package e2e

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// During an upgrade from EMQX 5.8 to 5.9, nodes use v2 and v3 at the same time.
func TestProvidersOfOneVersionServeARollingUpgradeOfEMQX(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ version, settings, shown string }{
		"negotiated v2": {"v2", "exhook: {}", "emqx.exhook.v3 as v2"},
		"negotiated v3": {"v3", "exhook: {}", "emqx.exhook.v2 as v3"},
		"configured v2": {"v2", "exhook: {call_as: v2}", "emqx.exhook.v3 as v2"},
		"configured v3": {"v3", "exhook: {call_as: v3}", "emqx.exhook.v2 as v3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &provider{hooks: []string{"client.authenticate"}, only: "emqx.exhook." + c.version + "."}
			p.start(t, "127.0.0.1:0", nil)
			e := start(t, hooking(c.settings, p))
			older := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
			newer := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials())
			newer.version = "v3"
			for _, node := range []*emqx{older, newer, older} {
				if hooks, err := node.load(); err != nil || !strings.Contains(hooks, "client.authenticate") {
					t.Fatalf("%s got %q, %v", node.node, hooks, err)
				}
				for i := range 10 {
					if got, err := node.authenticate(fmt.Sprint("device-", i)); err != nil || got != allowed {
						t.Fatalf("%s, call %d: %q %v", node.node, i, got, err)
					}
				}
			}
			eventually(t, func() string {
				if out, _, _ := run(t, "status", "--admin", e.admin); !strings.Contains(out, c.shown) {
					return "the status lacks the conversion:\n" + out
				}
				return ""
			})
		})
	}
}

func TestANodeWithAnUnsupportedVersionIsReported(t *testing.T) {
	t.Parallel()
	p := &provider{hooks: []string{"client.authenticate"}, only: "emqx.exhook.v2."}
	p.start(t, "127.0.0.1:0", nil)
	e := start(t, hooking("exhook: {timeout: 3s}", p))
	supported := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	unsupported := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials())
	if _, err := supported.load(); err != nil {
		t.Fatal(err)
	}
	unsupported.version = "v1"
	if _, err := unsupported.load(); status.Code(err) != codes.Unavailable {
		t.Errorf("the node with v1 got %v", err)
	}
	if got, err := supported.authenticate("device"); err != nil || got != allowed {
		t.Errorf("the node with v2: %q %v", got, err)
	}
	eventually(t, func() string {
		out, _, _ := run(t, "status", "--admin", e.admin)
		if flat := strings.Join(strings.Fields(out), " "); !strings.Contains(flat, "it does not serve emqx.exhook.v1") {
			return "the status lacks the reason:\n" + out
		}
		return ""
	})
}
