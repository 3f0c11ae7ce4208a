package terminal

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
)

func TestStatusAndTopLeadWithNodes(t *testing.T) {
	ports := admintest.Nodes(noon, 5, 3, 2)
	ports.Change("10.0.0.2:1884", func(e *admin.Endpoint) { e.Drained, e.Reason = true, "drained by hand" })
	long := admintest.Nodes(noon, 2, 1, 0)
	long.Change("10.0.0.1:1883", func(e *admin.Endpoint) {
		e.Name, e.Node = "emqx-core-5d4f8c7b9-abcde", "emqx-core-5d4f8c7b9-abcde.green"
	})
	for name, scene := range map[string]*admintest.Scene{"nodes_ports": ports, "nodes_dead": admintest.Nodes(noon, 40, 1, 10), "nodes_long": long} {
		t.Run(name, func(t *testing.T) {
			s := admin.Status{Time: noon, Ready: true, Version: admin.Version{Version: "1.2.0", Started: noon}, Upstreams: scene.Now.Upstreams, Attention: scene.Now.Attention}
			var status strings.Builder
			if err := Render(&status, s, 80); err != nil {
				t.Fatal(err)
			}
			screen, _ := (&top{status: s}).screen(viewSettings{width: 80, height: 24}, noon)
			check, _ := Check(s)
			checkGolden(t, name, status.String()+"---- top\n"+strings.Join(screen, "\n")+"\n---- check\n"+check)
		})
	}
}

func TestTopShowsDeadNodesBeforeOneWithADeadPort(t *testing.T) {
	scene := admintest.Nodes(noon, 5, 3, 2)
	scene.Change("10.0.0.1:1884", func(e *admin.Endpoint) { e.Up, e.Reason = false, "refused" })
	screen, _ := (&top{status: admin.Status{Time: noon, Upstreams: scene.Now.Upstreams}}).screen(viewSettings{width: 80, height: 24}, noon)
	text := strings.Join(strings.Fields(strings.Join(screen, " ")), " ")
	_, rest, _ := strings.Cut(text, "node5 (3 ports) down")
	if !strings.Contains(rest, "node1 (3 ports) mixed") || !strings.Contains(rest, "2 up, 1 down 10.0.0.1:1884 down") || strings.Contains(text, "10.0.0.1:1883") {
		t.Error(strings.Join(screen, "\n"))
	}
}

func TestTheStatusShowsWhichListedEndpointsAreAnnounced(t *testing.T) {
	render := func(source string) string {
		u := admintest.Nodes(noon, 1, 3, 0).Now.Upstreams[0]
		for i, announcement := range []string{"up", "down", admin.NotAnnounced} {
			u.Endpoints[i].Source, u.Endpoints[i].Announcement = source, announcement
		}
		p := page{width: 80}
		p.upstream(u, noon)
		return p.text.String()
	}
	if text := render("static"); !regexp.MustCompile(`ANNOUNCED\n.* 1 of 3\n.* yes\n.* as down\n.* no\n`).MatchString(text) {
		t.Errorf("the last column is wrong:\n%s", text)
	}
	if text := render("gossip"); strings.Contains(text, "ANNOUNCED") {
		t.Errorf("an upstream without a list has the column:\n%s", text)
	}
}

func TestAnAgentShowsTheNodesThatItAnnounces(t *testing.T) {
	p := page{width: 80}
	p.announcements(announce.Status{Announcements: []announce.EndpointStatus{{Service: "emqx", Address: "a:1", Node: "node2", State: "up"}}})
	if !strings.Contains(p.text.String(), "node2 a:1") {
		t.Error(p.text.String())
	}
}

func TestConnectionsShowTheirNodeIfItFits(t *testing.T) {
	list := admin.ConnectionList{Total: 1, Connections: []proxy.Connection{{ClientID: "a", Endpoint: "10.0.0.2:1883", Node: "node2", Since: noon}}}
	for width, want := range map[int]bool{0: true, 80: false} {
		var got strings.Builder
		must.Succeed(t, RenderConnections(&got, list, noon, width))
		if strings.Contains(got.String(), "node2") != want {
			t.Errorf("width %d:\n%s", width, &got)
		}
	}
}
