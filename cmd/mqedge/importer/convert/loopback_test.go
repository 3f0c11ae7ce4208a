package convert

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheNewSourceAddressIsExplainedOnceWhereItApplies(t *testing.T) {
	const open, tcp = `bind: "0.0.0.0:7000"`, `bind: "0.0.0.0:7000", protocol: tcp`
	for _, c := range []struct {
		listener, name, upstream string
		explained, setsSource    bool
	}{
		{open, "a", `endpoints: ["127.0.0.1:7001", "127.0.0.1:7002"]`, true, false},
		{open, "a", `endpoints: ["localhost:7001", "10.0.0.1:7001"]`, true, false},
		{open, "a", `endpoints: ["10.0.0.1:1883"]`, false, false},
		{open, "a", `endpoints: ["[::1]:1883"]`, false, false},
		{open, "a", `endpoints: ["127.0.0.1:1883"], send_proxy: v2`, false, false},
		{open, "a", `endpoints: ["127.0.0.1:1883"], source_addresses: [127.0.0.1]`, false, false},
		{`bind: "127.0.0.1:7000"`, "a", `endpoints: ["127.0.0.1:1883"]`, false, false},
		{`bind: "127.0.0.1:7000", protocol: mqtt_ws`, "a", `endpoints: ["127.0.0.1:7001"]`, true, false},
		{open + ", protocol: http", "a", `endpoints: ["127.0.0.1:8083"]`, true, false},
		{open + ", protocol: http", "emqx", `endpoints: ["127.0.0.1:18083"]`, false, false},
		{tcp, "a", `endpoints: ["127.0.0.1:8883"]`, true, false},
		{`bind: "0.0.0.0:8883", protocol: tcp`, "a", `endpoints: ["127.0.0.1:7001"]`, true, false},
		{tcp, "a", `endpoints: ["127.0.0.1:7001"]`, false, false},
		{tcp, "emqx", `endpoints: ["127.0.0.1:7001"]`, true, true},
		{tcp, "emqx", `endpoints: ["127.0.0.1:7001", "10.0.0.1:7001"]`, false, false},
		{tcp, "emqx-db", `endpoints: ["127.0.0.1:5432"]`, false, false},
	} {
		file := fmt.Sprintf("listeners: {one: {%s, upstream: %s}}\nupstreams: {%[2]s: {%s}}\n", c.listener, c.name, c.upstream)
		config, problems := configs.Parse("mqedge.yaml", []byte(file))
		must.Succeed(t, problems.Err())
		d := Draft{Config: *config, Comments: map[string]string{}}
		said := strings.Join((&Result{Config: *config, LoopbackBrokers: d.findLoopbackBrokers()}).Messages(true), "\n")
		if n := strings.Count(said, "127.0.0.2"); n > 1 || (n == 1) != c.explained {
			t.Errorf("127.0.0.2 is named %d times, want it explained: %t, for\n%s", n, c.explained, file)
		}
		if sources := fmt.Sprint(config.Upstreams[c.name].SourceAddresses); (sources == "[127.0.0.2]") != c.setsSource {
			t.Errorf("source_addresses = %s, want it set: %t, for\n%s", sources, c.setsSource, file)
		}
	}
}
