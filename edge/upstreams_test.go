package edge

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/endpoints"
)

func TestNoTwoProcessesProbeUnderOneName(t *testing.T) {
	one, two := probeName(), probeName()
	if one == two || !strings.HasPrefix(one, "mqedge-probe-") {
		t.Errorf("%s and %s", one, two)
	}
}

func TestACheckEndsWithItsSettingsAndNotBefore(t *testing.T) {
	const checked = `upstreams:
  back: {health: {active: {type: tcp, interval: 100ms}}, endpoints: [{address: "ECHO"}]}
`
	text, _, _ := strings.Cut(oneListener, "upstreams:")
	h := startEdge(t, text+checked, Options{})
	check := func(upstream string) *endpoints.Check { return h.current.Load().upstreams[upstream].check }
	first := check("back")
	if err := h.rewrite("over: 0s", "over: 1s"); err != nil {
		t.Fatal(err)
	}
	if check("back") != first {
		t.Error("a reload that changes something else replaced it")
	}
	for _, step := range []struct {
		upstream string // afterwards
		change   []string
	}{
		{"back", []string{"type: tcp", "type: tcp, fall: 2"}},
		{"back", []string{"{health", "{send_proxy: v1, health"}},
		{"rear", []string{"upstream: back", "upstream: rear", "back: {", "rear: {"}},
	} {
		before := first
		if err := h.rewrite(step.change...); err != nil {
			t.Fatal(err)
		}
		if first = check(step.upstream); first == before {
			t.Errorf("it outlived %q", step.change)
		}
	}
}

func TestAReloadKeepsMismatchesUnlessSendProxyChanges(t *testing.T) {
	h := startEdge(t, strings.Replace(oneListener, "back: {", "back: {send_proxy: v2, ", 1), Options{})
	before := h.current.Load().upstreams["back"].proxyMismatches
	if err := h.rewrite("over: 0s", "over: 1s"); err != nil {
		t.Fatal(err)
	}
	if h.current.Load().upstreams["back"].proxyMismatches != before {
		t.Error("what is known was forgotten")
	}
	if err := h.rewrite("send_proxy: v2", "send_proxy: v1"); err != nil {
		t.Fatal(err)
	}
	if h.current.Load().upstreams["back"].proxyMismatches == before {
		t.Error("what is known of another send_proxy was kept")
	}
}
