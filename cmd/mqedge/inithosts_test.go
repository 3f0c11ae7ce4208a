package main

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestANameWithSeveralAddressesIsDiscoveredOrExplained(t *testing.T) {
	v4 := []netip.Addr{netip.MustParseAddr("127.0.0.11"), netip.MustParseAddr("127.0.0.12")}
	v6 := []netip.Addr{netip.IPv6Loopback()}
	for name, c := range map[string]struct {
		hosts            []survey.Host
		asked            string
		discovered, told bool
	}{
		"a whole cluster":              {[]survey.Host{{Name: "a", Port: "1", V4: v4}}, "127.0.0.11:1 127.0.0.12:1", true, true},
		"a host with both families":    {[]survey.Host{{Name: "a", Port: "1", V4: v4[:1], V6: v6}}, "a:1", false, false},
		"a cluster with both families": {[]survey.Host{{Name: "a", Port: "1", V4: v4, V6: v6}}, "a:1", false, true},
		"one of several nodes":         {[]survey.Host{{Name: "a", Port: "1", V4: v4}, {Name: "b", Port: "1", V6: v6}}, "a:1 b:1", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := starter.Setup{Bind: "127.0.0.1:8883"}
			for _, h := range c.hosts {
				s.Nodes = append(s.Nodes, h.Name+":"+h.Port)
			}
			var out strings.Builder
			r := initReport{out: &out}
			if asked := strings.Join(r.applyHostLookups(&s, c.hosts), " "); asked != c.asked {
				t.Errorf("init asks %s, want %s", asked, c.asked)
			}
			if strings.Contains(out.String(), "several addresses") != c.told {
				t.Errorf("init says %q", &out)
			}
			config, problems := configs.Parse(initFile, s.File())
			must.Succeed(t, problems.Err())
			u := config.Upstreams["emqx"]
			if discovered := u.DNS != nil; discovered != c.discovered {
				t.Errorf("init writes\n%s", s.File())
			}
		})
	}
}
