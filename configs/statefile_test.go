package configs

import (
	"path/filepath"
	"strings"
	"testing"
)

const withoutStateFile = `
listeners: {mqtt: {bind: 127.0.0.1:1883, upstream: emqx}}
upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}
`

func TestTheStateFileHasADefaultPlace(t *testing.T) {
	const gossip = "gossip: {bind: 127.0.0.1:7946, state_file: /data/gossip.json}\n"
	for _, c := range []struct{ directory, text, want string }{
		{"", "", ""},
		{"", gossip, "/data/gossip.json.records"},
		{"/var/lib/mqedge:/var/lib/other", gossip, "/var/lib/mqedge/edge.yaml.records"},
		{"/var/lib/mqedge", "state_file: state\n", "/etc/mqedge/state"},
	} {
		t.Setenv("STATE_DIRECTORY", c.directory)
		cfg, problems := Parse("/etc/mqedge/edge.yaml", []byte(c.text+withoutStateFile))
		if cfg == nil {
			t.Fatal(problems)
		}
		if got := cfg.StatePath("/etc/mqedge/edge.yaml"); got != c.want {
			t.Errorf("%+v: the state file is %q", c, got)
		}
	}
}

func TestAnUnusableStateFileIsReported(t *testing.T) {
	name := filepath.Join(t.TempDir(), "mqedge.yaml")
	for text, want := range map[string]string{
		"state_file: missing/state": "warning: state_file: cannot write to",
		"state_file: .":             "is not a regular file",
		"state_file: a\ngossip: {bind: 127.0.0.1:7946, state_file: ./a}": "gossip.state_file is the same file",
	} {
		if _, problems := Parse(name, []byte(text+withoutStateFile)); len(problems) != 1 || !strings.Contains(problems[0].String(), want) {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}
