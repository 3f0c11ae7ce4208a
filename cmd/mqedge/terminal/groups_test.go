package terminal

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/group"
)

func TestATableOfGroupsSaysWhatItLeavesOut(t *testing.T) {
	counts := group.Counts{By: group.ByUsername, Total: 2000, MaxUnlisted: 30, Groups: []group.Group{{Value: "acme\x1b", Count: 400}, {Count: 100}}}
	var got strings.Builder
	must.Succeed(t, RenderConnectionGroups(&got, admin.Groups{Counts: counts}, 80))
	const want = `USER NAME  CONNECTIONS  SHARE
acme\x1b           400  20.0%
-                  100   5.0%

2,000 connections; not shown: 1,500, in groups of at most 30
`
	if got.String() != want {
		t.Errorf("got:\n%s", &got)
	}
}

func TestATableOfEndpointsNamesTheirNodes(t *testing.T) {
	groups := []group.Group{{Value: "10.0.0.1:1883", Count: 3, Attempts: 9, Nodes: []string{"node1"}}, {Count: 1, Attempts: 1}}
	counts := group.Counts{By: group.ByEndpoint, Total: 4, Groups: groups}
	var got strings.Builder
	must.Succeed(t, RenderRefusedGroups(&got, admin.RefusedQuery{}, admin.Groups{Counts: counts}, 80))
	const want = `ENDPOINT       CLIENTS  SHARE  ATTEMPTS  NODE
10.0.0.1:1883        3  75.0%         9  node1
-                    1  25.0%         1  -
`
	if !strings.HasPrefix(got.String(), want) {
		t.Errorf("got:\n%s\nwant:\n%s", &got, want)
	}
}
