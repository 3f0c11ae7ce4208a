package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/problem"
)

// failing returns a scene whose list has the problems of its endpoints and certificates.
func failing() *admintest.Scene {
	s := admintest.Busy()
	s.Now.Attention = []admin.Problem{
		problem.New(problem.EndpointLoginsFailing, "endpoint 10.0.0.15:1883", "Most logins at node5 of upstream emqx fail: connection refused."),
		problem.New(problem.EndpointDown, "endpoint [2001:db8::16]:1883", "Endpoint [2001:db8::16]:1883 of upstream emqx is down: no answer within 2s."),
		problem.New(problem.EndpointSlow, "endpoint 10.0.0.13:1883", "node3 of upstream emqx responds after 610 ms, and the others after 4 ms."),
		problem.New(problem.EndpointDown, "endpoint 10.0.0.22:9000", "Endpoint 10.0.0.22:9000 of upstream hooks is down: connection refused."),
		problem.New(problem.CertificateExpiring, "certificate /etc/mqedge/tls/old.pem", "The certificate /etc/mqedge/tls/old.pem expires in 9 days."),
		problem.New(problem.MemberUnreachable, "gossip member node-15", "The gossip member node-15 is unreachable."),
	}
	s.Now.Certificates[1].Urgency = certs.Soon
	for i := range s.Now.Attention {
		s.Now.Attention[i].Since = time.Now().Add(-time.Duration(i+1) * 61 * time.Minute)
	}
	return s
}

// healthy returns a scene with three nodes and a hook server that all work.
func healthy() *admintest.Scene {
	s := admintest.Busy()
	emqx, hooks := &s.Now.Upstreams[0], &s.Now.Upstreams[1]
	emqx.Endpoints, hooks.Endpoints, hooks.ExHook.Drift = emqx.Endpoints[:3], hooks.Endpoints[:1], hooks.ExHook.Drift[:0]
	emqx.Endpoints[2].AnswerSeconds = 0.004
	s.Now.Attention, s.Now.Drains.Drained, s.Now.Certificates, s.Now.Members = nil, nil, s.Now.Certificates[:1], s.Now.Members[:2]
	return s
}

const visibleKinds = `[...document.querySelectorAll("#problems li")].filter((li) => li.checkVisibility()).map((li) => li.dataset.kind)`

func showsProblems(t *testing.T, b *browser) {
	s := failing()
	first := s.Now.Attention[0]
	p, _ := watch(t, b, s)
	for _, text := range []string{"6 problems need attention", first.Message, first.Remedy, "for 1 h ", "endpoint_logins_failing"} {
		p.says(text)
	}
	p.until(`document.title === "(6) edge-1 · mqedge"`)
	if got, want := value[[]string](p, visibleKinds), []string{"endpoint_logins_failing", "endpoint_down", "endpoint_slow"}; !slices.Equal(got, want) {
		t.Errorf("the visible problems are %q, want %q", got, want)
	}
	p.press("Show all 6")
	p.until(visibleKinds + `.length === 6`)
	p.until(`[...document.querySelectorAll("#problems a")].map((a) => a.hash).join() === "#upstreams,#upstreams,#upstreams,#upstreams,#certificates,#members"`)
	p.until(`[...document.querySelectorAll("#problems .glyph")].slice(0, 2).map((g) => g.ariaLabel).join() === "critical,warning"`)

	const header = `[...document.querySelectorAll("#ready")].map((e) => e.className + ": " + e.textContent).join()`
	p.until(header + ` === "state bad: ✕ 1 critical problem"`)
	s.Locked(func() { s.Now.Attention = s.Now.Attention[1:] })
	p.until(header + ` === "state warn: ▲ 5 warnings"`)

	// The endpoints are still down and the certificate still expires, but the page does not judge that.
	s.Locked(func() { s.Now.Attention = nil })
	p.says("Nothing needs attention")
	p.until(header + ` === "state ok: ● ready"`)
	p.until(`document.title === "edge-1 · mqedge" && document.querySelector("#attention").innerText.trim() === "Nothing needs attention"`)
	p.clean()
}

func beginsWithProblemsAndNodes(t *testing.T, b *browser) {
	verbose := failing()
	verbose.Now.Attention = slices.Repeat(verbose.Now.Attention, 20)
	for i := range verbose.Now.Attention {
		p := &verbose.Now.Attention[i]
		p.Message, p.Remedy = strings.Repeat(p.Message+" ", 9), strings.Repeat(p.Remedy+" ", 9)
	}
	slices.Reverse(verbose.Now.Upstreams) // The nodes come before the hook servers, whatever their upstreams are called.
	for name, s := range map[string]*admintest.Scene{"healthy": healthy(), "failing": failing(), "verbose": verbose} {
		for _, size := range [][2]int64{{390, 844}, {1440, 900}} {
			p, _ := watch(t, b, s, screen(size[0], size[1], size[0] == 390))
			p.picture(fmt.Sprintf("%s-%d", name, size[0]))
			const nodes = `[...document.querySelectorAll("#pools tbody tr")].filter((r) => r.textContent.includes(":1883") && r.getBoundingClientRect().bottom <= innerHeight).length`
			if got, want := value[int](p, nodes), map[string]int{"healthy": 3, "failing": 2, "verbose": 1}[name]; got < want {
				t.Errorf("%s at %v: %d nodes are on the first screen, want at least %d", name, size, got, want)
			}
			p.clean()
		}
	}
}
