package ports

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestSourcePortsInUseAreExported(t *testing.T) {
	s := New()
	s.Configure([]netip.Addr{netip.MustParseAddr("10.0.0.1")}, 1000)
	if _, err := s.Take(netip.MustParseAddrPort("10.0.0.9:1883"), time.Now()); err != nil {
		t.Fatal(err)
	}
	want := `
# HELP mqedge_upstream_source_ports The number of local ports that are available for each pair of a source address and an endpoint address.
# TYPE mqedge_upstream_source_ports gauge
mqedge_upstream_source_ports{upstream="emqx"} 1000
# HELP mqedge_upstream_source_ports_used Local ports in use for connections from one source address (see source_addresses) to one endpoint address.
# TYPE mqedge_upstream_source_ports_used gauge
mqedge_upstream_source_ports_used{endpoint="10.0.0.9:1883",source="10.0.0.1",upstream="emqx"} 1
`
	c := NewCollector(func() map[string]*Set { return map[string]*Set{"emqx": s, "without": New()} })
	if err := testutil.CollectAndCompare(c, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}
