package edge

import (
	"maps"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestTheRouteWithAShareIsTheOneThatIsSetByHand(t *testing.T) {
	const all = 100_000
	test := configs.Route{ClientID: []string{"test-*"}, Upstream: "new", Share: all}
	for name, c := range map[string]struct {
		routes []configs.Route
		want   map[string]int
	}{
		"beside one for test clients": {[]configs.Route{test, {Upstream: "new", Share: 5000}}, map[string]int{"new": 1}},
		"with 0 %":                    {[]configs.Route{{Upstream: "new"}}, map[string]int{"new": 0}},
		"with 100 %":                  {[]configs.Route{test, {Upstream: "new", Share: all}}, map[string]int{"new": 1}},
		"of a tenant":                 {[]configs.Route{{Username: []string{"a/*"}, Upstream: "new", Share: 5000}, {Upstream: "new", Share: all}}, map[string]int{"new": 0}},
		"two to one upstream":         {[]configs.Route{{Upstream: "new", Share: 5000}, {Upstream: "new"}, {Upstream: "other"}}, map[string]int{"other": 2}},
		"none":                        {[]configs.Route{test}, map[string]int{}},
		"to no upstream":              {[]configs.Route{{Refuse: true, Share: 5000}, {Redirect: "https", Share: all}}, map[string]int{}},
	} {
		if got := settableRoutes(&configs.Listener{Routes: c.routes}); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
