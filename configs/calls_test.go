package configs

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/forwarded"
)

// A header of only one listener must not become common, or the clients of the others would get its token.
func TestOwnCallsGetWhatNeedsNoClient(t *testing.T) {
	c, problems := Parse("mqedge.yaml", []byte(`
listeners:
  a:
    bind: 127.0.0.1:9000
    protocol: auto
    request_headers: {X-Zone: listener, X-Real-IP: $remote_addr, X-Admin: ""}
    routes:
      - {protocol: grpc, path: /a.Service, add_path: /v1/, upstream: one, request_headers: {X-Zone: route$$}}
      - {protocol: grpc, path: /b.Service, add_path: /v1, upstream: two, request_headers: {Token: secret}}
  b: {bind: 127.0.0.1:9001, protocol: grpc, upstream: two, request_headers: {x-zone: listener}}
upstreams:
  one: {endpoints: [{address: 10.0.0.1:9000}]}
  two: {endpoints: [{address: 10.0.0.2:9000}]}
`))
	must.Succeed(t, problems.Err())
	route, listener := forwarded.Edit{Name: "x-zone", Value: "route$"}, forwarded.Edit{Name: "x-zone", Value: "listener"}
	for upstream, want := range map[string]forwarded.Calls{
		"one": {Own: forwarded.Edits{route}, Common: forwarded.Edits{route}, AddPath: "/v1"},
		"two": {Own: forwarded.Edits{listener, {Name: "token", Value: "secret"}}, Common: forwarded.Edits{listener}},
	} {
		if got := c.OwnCalls()[upstream]; !got.Equal(want) {
			t.Errorf("%s: got %+v, want %+v", upstream, got, want)
		}
	}
}
