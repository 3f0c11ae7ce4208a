package terminal

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
)

func TestANarrowScreenKeepsTheEdgeOfEachRow(t *testing.T) {
	const edge = "mqedge-7d9c6b5f4-x2x7q"
	now, from := time.Now(), netip.MustParseAddrPort("198.51.100.200:50000")
	end := device.Event{Kind: device.Ended, Time: now, Address: from.Addr(), Node: "emqx@10.0.0.11", Reason: "\x1b[2J"}
	s := maintenance.NewDeviceSearch()
	s.Add(maintenance.SearchedEdge{Edge: edge, State: maintenance.Complete}, &maintenance.Device{
		Connections: []proxy.Connection{{ClientID: "dev-7", Client: from, Endpoint: "10.0.0.11:1883", Since: now, Version: "3.1.1"}},
		History:     device.Report{Since: now, Events: []device.Event{end}},
	})
	s.Add(maintenance.SearchedEdge{Edge: "mute", State: maintenance.Silent}, nil)
	var out strings.Builder
	must.Succeed(t, RenderDeviceSearch(&out, s, now, 80))
	if text := out.String(); strings.Count(text, edge) != 3 || strings.Contains(text, "mute") || strings.Contains(text, "\x1b") {
		t.Errorf("want the edge in both rows and the heading, no other edge and no control characters:\n%s", text)
	}
}
