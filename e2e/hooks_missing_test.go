package e2e

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials/insecure"
)

func TestAnEMQXNodeWithoutLoadedHooksIsReported(t *testing.T) {
	t.Parallel()
	p := startProvider(t, "127.0.0.1:0", "client.authenticate")
	p.Stop()
	e := start(t, hooking("exhook: {}", p))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	if _, err := node.load(); err == nil {
		t.Fatal("EMQX got hooks without a provider")
	}
	const missing = `mqedge_exhook_nodes{hooks="missing",upstream="hooks"}`
	e.awaitMetric(missing, 1)
	status := func(want string) {
		t.Helper()
		eventually(t, func() string {
			out, _, _ := run(t, "status", "--admin", e.admin)
			if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				return fmt.Sprintf("%q is not in the status:\n%s", want, out)
			}
			return ""
		})
	}
	status("RUNS WITHOUT HOOKS and may accept every client: no hook server answered OnProviderLoaded")
	e.awaitLog("level=ERROR", "may accept every client")

	startProvider(t, p.addr, "client.authenticate")
	eventually(t, func() string {
		if _, err := node.load(); err != nil {
			return err.Error()
		}
		return ""
	})
	e.awaitMetric(missing, 0)
	status("has not called a hook yet")
}
