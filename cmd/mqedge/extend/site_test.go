package extend

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

const testKey = "AAAAAAAAAAAAAAAAAAAAAA==\n"

// extendFile returns each valid output by its name, and the messages under "said".
func extendFile(t *testing.T, text string, setup starter.Setup, settings survey.Settings) map[string]string {
	dir, results := t.TempDir(), make(map[string]string)
	for name, content := range map[string]string{"mqedge.yaml": text, "gossip.keys": testKey, "own.keys": testKey} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	say := func(format string, args ...any) { results["said"] += fmt.Sprintf(format, args...) }
	site := must.Value(Open(filepath.Join(dir, "mqedge.yaml"), setup, say))(t)
	site.AddSettings(map[string]survey.Settings{"brokers": settings}, "mqedge init --from mqedge.yaml --live-moves")
	isRemote := func(address string) bool {
		return !strings.HasPrefix(address, "127.") && !strings.HasPrefix(address, "self.")
	}
	if setup.Discovers() {
		must.Value(site.AddDiscovery(isRemote))(t)
	}
	if len(setup.Hooks) > 0 {
		must.Value(site.AddHooks(isRemote))(t)
	}
	for _, o := range must.Value(site.Outputs())(t) {
		if _, problems := configs.Parse(o.Name, []byte(o.Content)); problems.Err() != nil {
			t.Errorf("%v\n%s", problems.Err(), o.Content)
		}
		results[filepath.Base(o.Name)] = o.Content
	}
	return results
}

func TestEachKindOfSiteGetsItsFiles(t *testing.T) {
	const edge = "mqedge.yaml.new"
	edges, hooks := []string{"10.0.0.1:7946"}, []string{"10.0.0.9:9001"}
	gossip := starter.Setup{Edges: edges}
	type texts = map[string]string
	for name, c := range map[string]struct {
		upstream, more string
		setup          starter.Setup
		settings       survey.Settings
		has, lacks     texts
	}{
		"each host announces its own nodes": {
			upstream: "endpoints: [{address: 10.0.0.5:1883, node: emqx@a}, {address: b.test:1883, node: emqx@b}]", setup: gossip,
			has:   texts{"agent-10.0.0.5.yaml": `address: 10.0.0.5:1883, node: "emqx@a"`, "agent-b.test.yaml": `address: ":1883", node: "emqx@b"`},
			lacks: texts{"agent-10.0.0.5.yaml": "emqx@b"},
		},
		"an agent learns EMQX's name for a node that has another": {
			upstream: "endpoints: [{address: 127.0.0.1:1884, node: node1}]", setup: gossip,
			settings: survey.Settings{EMQXNames: texts{"127.0.0.1:1884": "emq1@a"}},
			has:      texts{"agent.yaml": `name: emq1@a, node: "node1"`},
		},
		"a node keeps its weight": {
			upstream: "endpoints: [{address: 127.0.0.1:1884, weight: 3}]", setup: gossip,
			has: texts{"agent.yaml": "weight: 3"},
		},
		"a backup stays one": {
			upstream: "endpoints: [127.0.0.1:1884, {address: 127.0.0.1:1885, backup: true}]", setup: gossip,
			has: texts{"agent.yaml": ":1884", "said": "keep 127.0.0.1:1885"}, lacks: texts{"agent.yaml": ":1885"},
		},
		"the edge's own port is not announced": {
			upstream: "endpoints: [127.0.0.1:1883, self.test:1883, 127.0.0.1:1884]", setup: gossip,
			has: texts{"agent.yaml": ":1884", "said": "itself listens on 10.0.0.1:1883"}, lacks: texts{"agent.yaml": ":1883"},
		},
		"another host's file does not look like this host's": {
			upstream: "endpoints: [127.0.0.1:1883, b.test:1883]", setup: gossip,
			has: texts{"agent-b.test.yaml": ":1883"}, lacks: texts{"agent.yaml": ":1883"},
		},
		"a strict hash keeps its brokers": {
			upstream: "balance: hash, hash_strict: true, endpoints: [127.0.0.1:1884, 127.0.0.1:1885]", setup: gossip,
			has: texts{edge: "join:", "said": "remove hash_strict"}, lacks: texts{edge: "gossip: emqx"},
		},
		"hosts from the DNS share a file": {
			upstream: "dns: {name: emqx.test, port: 1883}", setup: starter.Setup{Edges: edges, NodePorts: [][]int{{1883}}},
			has: texts{"agent.yaml": `node: "${HOSTNAME}-1883", send_proxy: off`},
		},
		"agents join edges that gossip already": {
			upstream: "endpoints: [127.0.0.1:1884]", more: "gossip: {key_file: own.keys, label: site}", setup: gossip,
			has: texts{"agent.yaml": `label: "site"`, edge: "join: [10.0.0.1:7946]"}, lacks: texts{"agent.yaml": "key_file: gossip.keys"},
		},
		"a lone edge reads the labels": {
			upstream: "endpoints: [127.0.0.1:1884]", setup: starter.Setup{Docker: true},
			has: texts{edge: "docker:"}, lacks: texts{"agent.yaml": "gossip"},
		},
		"new agents read the labels and serve the hooks": {
			upstream: "endpoints: [10.0.0.5:1883, 10.0.0.6:1883]", setup: starter.Setup{Edges: edges, Docker: true, Hooks: hooks},
			has: texts{"agent.yaml": "exhook:"}, lacks: texts{"agent.yaml": "announce:", edge: "exhook:"},
		},
		"remote nodes get a sidecar that knows of live moves": {
			upstream: "move: live, endpoints: [10.0.0.5:1883]", setup: starter.Setup{Hooks: hooks},
			has: texts{edge: "hide_takeovers: true", "sidecar.yaml": "hide_takeovers: true"},
		},
		"the name hooks is taken": {
			upstream: "endpoints: [127.0.0.1:1884]", more: "  hooks: {endpoints: [127.0.0.1:80]}", setup: starter.Setup{Hooks: hooks},
			has: texts{edge: "upstream: hooks2"}, lacks: texts{"sidecar.yaml": "hooks"},
		},
		"a refused login changes nothing": {
			upstream: "endpoints: [127.0.0.1:1884], health: {delivery: {}}",
			settings: survey.Settings{Delivery: starter.DeliveryCheck{Username: "wrong", PasswordFile: "own.keys"}},
			lacks:    texts{edge: "delivery"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			text := "listeners:\n  mqtt: {bind: 10.0.0.1:1883, upstream: brokers}\nupstreams:\n  brokers: {" + c.upstream + "}\n" + c.more
			got := extendFile(t, text, c.setup, c.settings)
			for file, part := range c.has {
				if !strings.Contains(got[file], part) {
					t.Errorf("%s lacks %q:\n%s", file, part, got[file])
				}
			}
			for file, part := range c.lacks {
				if strings.Contains(got[file], part) {
					t.Errorf("%s has %q:\n%s", file, part, got[file])
				}
			}
		})
	}
}
