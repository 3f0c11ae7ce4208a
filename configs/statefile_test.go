package configs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

const withoutStateFile = `
listeners: {mqtt: {bind: 127.0.0.1:1883, upstream: emqx}}
upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}
`

func TestKeysOverrideTheStateFile(t *testing.T) {
	const gossip = "gossip: {bind: 127.0.0.1:7946, state_file: /data/gossip.json}\n"
	for _, c := range []struct{ directory, text, want string }{
		{"", "", ""},
		{"", gossip, "/data/gossip.json.records"},
		{"/var/lib/mqedge:/var/lib/other", gossip, ""},
		{"/var/lib/mqedge", "state_file: state\n", "/etc/mqedge/state"},
	} {
		t.Setenv("STATE_DIRECTORY", c.directory)
		cfg, problems := Parse("/etc/mqedge/edge.yaml", []byte(testkey.Add(c.text+withoutStateFile, testkey.File(t))))
		if cfg == nil {
			t.Fatal(problems)
		}
		if got := cfg.ExplicitStateFile(); got != c.want {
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
		if _, problems := Parse(name, []byte(testkey.Add(text+withoutStateFile, testkey.File(t)))); len(problems) != 1 || !strings.Contains(problems[0].String(), want) {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}

func TestAPathInTheStateDirectoryLeadsToAWritablePlaceEverywhere(t *testing.T) {
	const text = `gossip: {bind: 127.0.0.1:7946, state_file: "${STATE_DIRECTORY:-.}/gossip.json"}`
	for name, c := range map[string]struct{ variable, gossip, records string }{
		"directory": {"OTHER", "/etc/mqedge/gossip.json", "/etc/mqedge/gossip.json.records"},
		"service":   {stateDirectoryEnv, "/state/gossip.json", ""},
		"image":     {imageStateDirectoryEnv, "/state/gossip.json", "/state/gossip.json.records"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(stateDirectoryEnv, "") // This restores the variable after the test.
			must.Succeed(t, os.Unsetenv(stateDirectoryEnv))
			t.Setenv(c.variable, "/state")
			cfg, problems := Parse("/etc/mqedge/edge.yaml", []byte(testkey.Add(text+withoutStateFile, testkey.File(t))))
			must.Succeed(t, problems.Err())
			if records := cfg.ExplicitStateFile(); cfg.Gossip.StateFile != c.gossip || records != c.records {
				t.Errorf("got %s and %s", cfg.Gossip.StateFile, records)
			}
		})
	}
}
