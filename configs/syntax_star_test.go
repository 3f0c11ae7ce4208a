package configs

import (
	"strings"
	"testing"
)

// withRoute returns a file whose only route has these conditions, which begin on line 6.
func withRoute(conditions string) string {
	return `listeners:
  web:
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    routes:
      - ` + conditions + `
        refuse: true
    upstream: emqx
    proxy_protocol: {trust: [10.0.0.0/8]}
upstreams:
  emqx: {endpoints: ["10.0.0.1:8083"]}
`
}

func TestAnUnquotedWildcardNeedsQuotesAndLoadsWithThem(t *testing.T) {
	for _, c := range []struct {
		conditions, value string
		line              int
	}{
		{"sni: VALUE", "*.example.com", 6},
		{"sni: VALUE", "*", 6},
		{"sni: [a.com, VALUE]", "*.a.com", 6},
		{"sni:\n          - a.com\n          - VALUE", "*.a.com", 8},
		{"sni: [\n          a.com,\n          VALUE,\n          b.com]", "*.a.com", 8},
		{"client_id: VALUE", "*abc", 6},
		{"client_id: VALUE", "*-gw-*", 6},
		{"client_id: [\n          a,\n          VALUE,\n          b]", "*abc", 8},
		{"username: VALUE", "*ops@example.com", 6},
	} {
		file := withRoute(c.conditions)
		_, problems := Parse("mqedge.yaml", []byte(strings.Replace(file, "VALUE", c.value, 1)))
		if len(problems) != 1 || problems[0].Line != c.line || !strings.Contains(problems[0].Message, "begins with *") ||
			!strings.Contains(problems[0].Message, "needs quotes") {
			t.Errorf("%s in %q: problems = %v, want one on line %d that asks for quotes", c.value, c.conditions, problems, c.line)
		}
		if _, problems := Parse("mqedge.yaml", []byte(strings.Replace(file, "VALUE", `"`+c.value+`"`, 1))); len(problems) > 0 {
			t.Errorf("%s with quotes: problems = %v, want none", c.value, problems)
		}
	}
}

func TestAStarAsTheHostOfABindGetsARemedyThatLoads(t *testing.T) {
	withBind := func(bind string) []byte {
		return []byte(strings.Replace(withRoute("sni: a.com"), " 0.0.0.0:8083", bind, 1))
	}
	for _, bind := range []string{" *:8883", ` "*:8883"`, " [*:8883]", " [127.0.0.1:1, *:8883]", "\n      - *:8883"} {
		_, problems := Parse("mqedge.yaml", withBind(bind))
		if len(problems) != 1 || !strings.Contains(problems[0].Message, `write 0.0.0.0:8883, or "[::]:8883"`) {
			t.Errorf("bind:%s: problems = %v, want one with both forms for all addresses", bind, problems)
		}
	}
	for _, bind := range []string{" 0.0.0.0:8883", ` "[::]:8883"`} {
		if _, problems := Parse("mqedge.yaml", withBind(bind)); len(problems) > 0 {
			t.Errorf("bind:%s: problems = %v, want none", bind, problems)
		}
	}
}
