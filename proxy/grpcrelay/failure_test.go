package grpcrelay

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
)

// fixedGate decides the same about every call.
type fixedGate Admission

func (g fixedGate) Admit(*Header) Admission  { return Admission(g) }
func (fixedGate) HeaderTooLarge(_, _ string) {}

func TestAFailureFollowsAHeaderOnlyIfTheMethodNeedsOne(t *testing.T) {
	head := []string{":status", "200", "content-type", "application/grpc"}
	trailersOnly := func(p *end) { p.headers(1, true, append(head, "grpc-status", "7", "grpc-message", "no", "x", "y")...) }
	streamed := func(string) bool { return false }
	for name, c := range map[string]struct {
		options  Options
		gate     Admission
		fields   []string
		handler  func(*Call)
		provider func(*end)
		status   string
		metadata string // The value of the provider's field x.
	}{
		"refused by the gate":   {gate: Admission{Code: codes.PermissionDenied}, status: "7"},
		"too large a header":    {fields: []string{"a", strings.Repeat("a", 9000), "b", strings.Repeat("b", 9000)}, status: "8"},
		"an invalid timeout":    {fields: []string{"grpc-timeout", "soon"}, status: "13"},
		"too large a message":   {options: Options{MaxRequest: 1}, status: "8"},
		"over budget":           {options: Options{Budget: budgetOf(0)}, status: "8"},
		"over budget, streamed": {options: Options{Budget: budgetOf(0), Buffered: streamed}, status: "8"},
		"failed by the handler": {handler: func(c *Call) { c.Fail(codes.Unavailable, "") }, status: "14"},
		"aborted":               {handler: func(c *Call) { c.Abort(codes.Unavailable, "") }, status: "14"},
		"the deadline":          {provider: func(p *end) { p.pass(time.Minute) }, status: "4"},
		"a lost provider":       {provider: func(p *end) { p.c.Ended(nil) }, status: "14"},
		"trailers-only":         {provider: trailersOnly, status: "7", metadata: "y"},
		"trailers-only, streamed": {
			options: Options{Buffered: streamed}, provider: trailersOnly, status: "7", metadata: "y",
		},
		"a path that the gate has changed": {
			gate: Admission{Path: "/prefix" + hookPath}, provider: trailersOnly, status: "7", metadata: "y",
		},
		"a header, then an error": {
			provider: func(p *end) { p.headers(1, false, head...); p.headers(1, true, "grpc-status", "9") }, status: "9",
		},
	} {
		for _, needed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", needed), func(t *testing.T) {
				c.options.NeedsHeader = func(path string) bool { return needed && path == hookPath }
				h, client, provider, cl, _ := rig(t, c.options)
				cl.SetGate(fixedGate(c.gate))
				if c.handler != nil {
					h.call = c.handler
				}
				client.request(1, "q", c.fields...)
				client.send()
				if c.provider != nil {
					c.provider(provider)
					provider.send()
				}
				s := client.stream(1)
				if s.status() != c.status || s.reset != nil || len(s.data) > 0 || s.blocks[len(s.blocks)-1]["x"] != c.metadata {
					t.Fatalf("got %+v, want status %s", s, c.status)
				}
				if !needed {
					want(t, s, c.status, "")
					return
				}
				header := map[string]string{":status": "200", "content-type": "application/grpc"}
				if len(s.blocks) != 2 || !maps.Equal(s.blocks[0], header) || s.blocks[1][":status"]+s.blocks[1]["content-type"] != "" {
					t.Fatalf("got %v, want a header and then trailers", s.blocks)
				}
			})
		}
	}
}
