package convert

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyDecisionsArePrintedAndOnlyOnce(t *testing.T) {
	r := Result{Notes: []Note{
		{Line: 1, Text: "a detail", Detail: true},
		{Line: 2, Text: "a decision"},
		{Line: 3, Text: "a decision"},
		{Line: 4, Text: "a risk", Severity: Looser},
		{Line: 5, Text: "a risk", Severity: Looser},
		{Line: 5, Text: "a risk", Severity: Looser, order: 1}, // Another server includes the same file.
	}}
	for verbose, want := range map[bool]int{false: 3, true: 5} {
		if got := r.Messages(verbose); len(got) != want {
			t.Errorf("with verbose %v: got %q, want %d lines", verbose, got, want)
		}
	}
}

func TestTheAddressOfWebSocketClientsIsExplainedOnce(t *testing.T) {
	for listener, want := range map[string]int{
		"protocol: mqtt_ws, upstream: ws":                                             1,
		"protocol: http, upstream: ws":                                                1,
		"protocol: auto, upstream: mqtt, routes: [{protocol: mqtt_ws, upstream: ws}]": 1,
		"protocol: mqtt_ws, upstream: ws, websocket: {trust_forwarded: [10.0.0.20]}":  1, // A CDN may be in front of that load balancer.
		"protocol: mqtt, upstream: mqtt":                                              0,
		"protocol: tcp, upstream: ws":                                                 0, // It does not touch the header.
		"protocol: http, upstream: dashboard":                                         0,
		"protocol: http, redirect: https":                                             0,
	} {
		config, problems := configs.Parse("mqedge.yaml", fmt.Appendf(nil, `
listeners: {one: {bind: "127.0.0.1:81", %s}, two: {bind: "127.0.0.1:82", %[1]s}}
upstreams: {mqtt: {endpoints: ["emqx:1883"]}, ws: {endpoints: ["emqx:8083"]}, dashboard: {endpoints: ["emqx:18083"]}}
`, listener))
		must.Succeed(t, problems.Err())
		said := strings.Join((&Result{Config: *config}).Messages(true), "\n")
		if got := strings.Count(said, "websocket.trust_forwarded"); got != want {
			t.Errorf("with {%s}, trust_forwarded is named %d times, want %d: %s", listener, got, want, said)
		}
	}
}

func TestTheAddressOfGRPCCallersIsExplainedOnce(t *testing.T) {
	for listener, want := range map[string]int{
		"protocol: grpc, upstream: up":                             1,
		"protocol: auto, routes: [{protocol: grpc, upstream: up}]": 1,
		"protocol: http, upstream: up":                             0,
		"protocol: tcp, upstream: up":                              0,
	} {
		config, problems := configs.Parse("mqedge.yaml", fmt.Appendf(nil, `
listeners: {one: {bind: "127.0.0.1:81", %s}, two: {bind: "127.0.0.1:82", %[1]s}}
upstreams: {up: {endpoints: ["app:5001"]}}
`, listener))
		must.Succeed(t, problems.Err())
		said := strings.Join((&Result{Config: *config}).Messages(false), "\n")
		if got := strings.Count(said, "removes X-Forwarded-For"); got != want {
			t.Errorf("with {%s}, the removal is named %d times, want %d: %s", listener, got, want, said)
		}
	}
}

func TestTheNoteAboutWeakSuitesPointsToASectionWithTheSteps(t *testing.T) {
	link := regexp.MustCompile(`^"(.+)" in (.+)$`).FindStringSubmatch(weakSuitesGuide)
	page, err := os.ReadFile("../../../../" + link[2])
	must.Succeed(t, err)
	_, section, _ := strings.Cut(string(page), "# "+link[1]+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, want := range []string{"TLS_RSA", "CBC_SHA256", "--tls-cipher", "access_log.path", "json", "$ssl_cipher"} {
		if !strings.Contains(section, want) {
			t.Errorf("%s does not mention %s", weakSuitesGuide, want)
		}
	}
}
