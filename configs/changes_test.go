package configs

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testkey"
)

func TestChangesNameEachKeyAndNoSecret(t *testing.T) {
	const original = `
listeners:
  mqtt: {bind: 127.0.0.1:1883, upstream: emqx, deny: [10.0.0.0/8, 192.0.2.0/24]}
  web: {bind: 127.0.0.1:8080, protocol: http, upstream: site, request_headers: {X-Token: secret1}, routes: [{host: a.test, upstream: site}]}
upstreams:
  emqx: {endpoints: [{address: 10.0.0.1:1883}, {address: 10.0.0.2:1883}], health: {active: {type: mqtt, username: edge, password: secret2}}}
  site: {endpoints: [{address: 10.0.0.9:80}]}
`
	parse := func(text string) *Config {
		c, problems := Parse("test.yaml", []byte(text))
		if err := problems.Err(); err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, c := range []struct {
		from, to string
		want     []string
	}{
		{"listeners:", "drain: {deadline: 60s}\nlisteners:", nil},
		{"listeners:", "drain: {over: 30s}\nlisteners:", []string{"drain.over: added"}},
		{"listeners:", "drain: {over: 10s}\nlisteners:", []string{"drain.over: changed from 30s to 10s"}},
		{"listeners:", "gossip: {key_file: " + testkey.File(t) + "}\nlisteners:", []string{"gossip: added"}},
		{"  mqtt: {", "  plain: {", []string{"listeners.mqtt: removed", "listeners.plain: added"}},
		{"10.0.0.0/8", "10.1.0.0/16", []string{"listeners.mqtt.deny: removed 10.0.0.0/8", "listeners.mqtt.deny: added 10.1.0.0/16"}},
		{"10.0.0.0/8, 192.0.2.0/24", "192.0.2.0/24, 10.0.0.0/8", []string{"listeners.mqtt.deny: changed the order"}},
		{"{address: 10.0.0.1:1883}, ", "", []string{"upstreams.emqx.endpoints: removed {address: 10.0.0.1:1883}"}},
		{"10.0.0.2:1883", "10.0.0.2:1883, weight: 3", []string{"upstreams.emqx.endpoints[1].weight: changed from 1 to 3"}},
		{"secret1", "secret3", []string{"listeners.web.request_headers.X-Token: changed (the value is not shown)"}},
		{"secret2", "secret3", []string{"upstreams.emqx.health.active.password: changed (the value is not shown)"}},
		{"a.test,", "a.test, request_headers: {X-Key: secret3},", []string{"listeners.web.routes[0].request_headers.X-Key: added"}},
		{"routes: [", "routes: [{host: b.test, upstream: site, request_headers: {X-Key: secret3}}, ",
			[]string{"listeners.web.routes: added {host: [b.test], upstream: site, request_headers: (hidden)}"}},
	} {
		if got := Changes(parse(original), parse(strings.Replace(original, c.from, c.to, 1))); !slices.Equal(got, c.want) {
			t.Errorf("with %q:\n got %q\nwant %q", c.to, got, c.want)
		}
	}
}
