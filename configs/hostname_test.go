package configs_test

import (
	"os"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

func TestHOSTNAMEIsTheHostNameUnlessTheEnvironmentOrADefaultSaysOtherwise(t *testing.T) {
	want := func(written, expanded string) {
		t.Helper()
		text := `gossip: {bind: "127.0.0.1:0", name: "` + written + `", announce: [{service: emqx, address: ":1"}]}`
		config, problems := configs.Parse("agent.yaml", []byte(testkey.Add(text, testkey.File(t))))
		must.Succeed(t, problems.Err())
		if config.Gossip.Name != expanded {
			t.Errorf("%s is %q, want %q", written, config.Gossip.Name, expanded)
		}
	}
	t.Setenv("HOSTNAME", "chosen")
	want("${HOSTNAME}", "chosen")
	must.Succeed(t, os.Unsetenv("HOSTNAME"))
	want("${HOSTNAME}", must.Value(os.Hostname())(t))
	want("${HOSTNAME:-default}", "default")
}
