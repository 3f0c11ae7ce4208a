package starter

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestNoNodeHasANameThatSuggestsAnotherHost(t *testing.T) {
	for hosts, want := range map[string]string{
		"10.0.0.2 10.0.0.1":           "node1 node2",
		"red green":                   "node1 node2",
		"emqx-01 emqx-02":             "node1 node2",
		"node0 node1 node2":           "node0 node1 node2",
		"node2.example node1.example": "node2 node1",
		"emqx-0.emqx emqx-1.emqx":     "emqx-0 emqx-1",
		"mqtt.dc2 mqtt.dc1":           "mqtt.dc2 mqtt.dc1",
		"10.0.0.1 node1 fd00::1":      "10.0.0.1 node1 fd00__1",
		"node1 node1:1884":            "node1-1883 node1-1884",
		"null true 007.example":       "null true 007",
	} {
		s := Setup{Bind: "127.0.0.1:8883"}
		for host := range strings.FieldsSeq(hosts) {
			s.Nodes = append(s.Nodes, WithPort(host, "1883"))
		}
		config, problems := configs.Parse("mqedge.yaml", s.File())
		must.Succeed(t, problems.Err())
		var names []string
		for _, e := range config.Upstreams["emqx"].Endpoints {
			names = append(names, e.Node)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s are called %s, want %s", hosts, got, want)
		}
	}
}
