package terminal

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/admintest"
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
			screen, _ := (&top{status: s}).screen(look{width: 80, height: 24}, noon)
			check, _ := Check(s)
			checkGolden(t, name, status.String()+"---- top\n"+strings.Join(screen, "\n")+"\n---- check\n"+check)
		})
	}
}
