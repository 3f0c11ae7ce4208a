package configs

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testkey"
)

// withEveryColon is valid, and has a colon in each place where a file can have one.
const withEveryColon = `log:
  level: debug
drain: {delay: 1s, over: 30s}
listeners:
  mqtt:
    bind: 127.0.0.1:1883
    upstream: emqx
    allow: ["fd00::/8"]
    routes:
      - client_id: gw-*
        upstream: emqx
      - {username: guest, refuse: true}
  web: {bind: "[::1]:8080", protocol: http, upstream: web, request_headers: {X-Site: a, X-Token: hush}}
  "other":
    bind: ${UNSET_BIND:-127.0.0.1:1884}
    upstream: emqx
upstreams:
  emqx:
    health:
      active: {type: mqtt, username: probe, password: hush, timeout: 1s}
    endpoints:
      - 10.0.0.1:1883
      - address: 10.0.0.2:1883
      - address: 10.0.0.3:1883
        weight: 2
      - {address: 10.0.0.4:1883}
  web:
    endpoints: [10.0.0.1:18083]
gossip:
  bind: 127.0.0.1:7946
  announce:
    - service: emqx
      address: ":1883"
      tags:
        zone: a
    - {service: web, address: 10.0.0.1:80, tags: {zone: a}}
`

func namesTheColon(p Problem) bool {
	return strings.Contains(p.Message, "full-width colon ： (U+FF1A)")
}

func TestAFullWidthColonIsNamedWhereverItReplacesAColon(t *testing.T) {
	if _, problems := Parse("mqedge.yaml", []byte(testkey.Add(withEveryColon, testkey.File(t)))); problems.Err() != nil {
		t.Fatal(problems.Err())
	}
	for i, c := range withEveryColon {
		if c != ':' {
			continue
		}
		before, after := withEveryColon[:i], withEveryColon[i+1:]
		line := 1 + strings.Count(before, "\n")
		// The character looks as if it included a space, so operators often type none after it.
		for _, rest := range slices.Compact([]string{after, strings.TrimPrefix(after, " ")}) {
			text := before + fullWidthColon + rest
			_, problems := Parse("mqedge.yaml", []byte(text))
			isNamed := slices.ContainsFunc(problems, func(p Problem) bool { return namesTheColon(p) && p.Line == line })
			if !isNamed || strings.Contains(problems.Err().Error(), "hush") {
				t.Errorf("line %d is %q: problems = %v, want one there that names the colon, and no secret",
					line, strings.Split(text, "\n")[line-1], problems)
			}
		}
	}
}

func TestAFullWidthColonIsNamedInAFileThatHasNoOtherColon(t *testing.T) {
	_, problems := Parse("mqedge.yaml", []byte("listeners：\n  mqtt：\n    bind：127.0.0.1：1883\n"))
	if len(problems) != 1 || !namesTheColon(problems[0]) {
		t.Errorf("problems = %v, want one that names the colon", problems)
	}
}

func TestAFullWidthColonInAHostOfARouteIsNamed(t *testing.T) {
	_, problems := Parse("mqedge.yaml", []byte(withRoute("host: example.com：8083")))
	if len(problems) != 1 || !namesTheColon(problems[0]) || !problems[0].Warning {
		t.Errorf("problems = %v, want one warning that names the colon", problems)
	}
}

func TestAFullWidthColonInACommentOrALegitimateValueIsNotBlamed(t *testing.T) {
	const valid = `# 注意：端口
access_log:
  format: "客户端：$remote_addr, bind：x"
listeners:
  mqtt:
    bind: 127.0.0.1:1883 # bind：地址
    upstream: 租户：A
    routes:
      - username: 用户：1
        client_id:
          - 设备：1
          - 设备：2
        refuse: true
upstreams:
  租户：A:
    endpoints: [10.0.0.1:1883]
`
	for _, text := range []string{valid, strings.ReplaceAll(valid, "租户：A", "集群：一[旧]")} {
		if _, problems := Parse("mqedge.yaml", []byte(text)); len(problems) > 0 {
			t.Errorf("problems = %v, want none", problems)
		}
	}
	withOtherMistakes := []string{strings.Replace(valid, "$remote_addr", "$unknown", 1)}
	for line := range strings.Lines(valid) {
		for _, wrong := range misindentations(line) {
			withOtherMistakes = append(withOtherMistakes, strings.Replace(valid, line, wrong, 1))
		}
	}
	for _, text := range withOtherMistakes {
		if _, problems := Parse("mqedge.yaml", []byte(text)); slices.ContainsFunc(problems, namesTheColon) {
			t.Errorf("problems = %v, want none about a colon in\n%s", problems, text)
		}
	}
}
