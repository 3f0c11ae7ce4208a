//go:build linux

package peers

import (
	"os"
	"reflect"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/bench/overload"
	"github.com/mqedge/mqedge/internal/test/must"
)

// hookUpstream returns the upstream "hooks" of a file, without its addresses and paths.
func hookUpstream(t *testing.T, path string) map[string]any {
	t.Helper()
	var file struct {
		Upstreams struct{ Hooks map[string]any }
	}
	must.Succeed(t, yaml.Unmarshal(must.Value(os.ReadFile(path))(t), &file))
	upstream := file.Upstreams.Hooks
	delete(upstream, "endpoints")
	delete(upstream["exhook"].(map[string]any), "state_file")
	return upstream
}

func TestOverloadUsesTheSettingsOfTheSidecarExample(t *testing.T) {
	opts := Options{Dir: t.TempDir(), Calls: true, Overload: true}
	path := must.Value(named(t, "mqedge").writeConfig(t.Context(), settings{Options: opts}))(t)
	got, want := hookUpstream(t, path), hookUpstream(t, "../../configs/examples/exhook-sidecar.yaml")
	if !reflect.DeepEqual(got, want) {
		t.Errorf("templates/overload/mqedge.yaml has\n%v\nbut the example has\n%v", got, want)
	}
}

func TestLongInstalledPeersRelayWholeLoginsAndMessages(t *testing.T) {
	for _, name := range []string{"nginx-grpc-w1", "nginx-limit-w1", "haproxy-grpc-w1", "haproxy-limit-w1"} {
		t.Run(name, func(t *testing.T) {
			p := named(t, name)
			installedVersion(t, p)
			servers := must.Value(overload.Listen("127.0.0.1:0", "127.0.0.1:0"))(t)
			defer servers.Close()
			proxy := must.Value(p.Start(t.Context(), Options{Dir: t.TempDir(), Endpoints: servers.Addrs(), Calls: true, Overload: true}))(t)
			defer proxy.Stop()
			r := must.Value(overload.Run(t.Context(), overload.Options{Addr: proxy.Addr, Logins: 15, Messages: 15, For: 300 * time.Millisecond}))(t)
			if r.Complete == 0 || r.AnsweredMessages == 0 {
				t.Errorf("%+v, want complete logins and answered messages", r)
			}
		})
	}
}
