package admin_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestRefusedClientsAreFound(t *testing.T) {
	c := admin.NewClient(admintest.BusyAt(noon).Serve(t, admintest.Loopback, ""))
	for _, test := range []struct {
		query admin.RefusedQuery
		want  int
	}{
		{admin.RefusedQuery{}, 3},
		{admin.RefusedQuery{Network: must.Value(group.ParseNetwork("203.0.113.7"))(t)}, 1},
		{admin.RefusedQuery{Network: must.Value(group.ParseNetwork("203.0.113.7:51234"))(t)}, 1}, // as connections shows it
		{admin.RefusedQuery{Network: must.Value(group.ParseNetwork("203.0.113.9/24"))(t)}, 2},
		{admin.RefusedQuery{ClientID: admintest.Refused(noon).Refused[1].ClientID}, 1},
		{admin.RefusedQuery{Since: time.Second}, 0},
	} {
		list, err := c.Refused(context.Background(), test.query)
		if err != nil || list.Total != test.want || len(list.Refused) != test.want {
			t.Errorf("%+v: %+v, %v", test.query, list, err)
		}
	}
	if list, err := c.Refused(context.Background(), admin.RefusedQuery{Limit: 1}); err != nil || list.Total != 3 || list.Addresses != 3 || len(list.Refused) != 1 || list.Refused[0].Count != 91 {
		t.Errorf("got %+v, %v", list, err)
	}
}

func TestConnectionsAndRefusedClientsAreCountedWithTheSameFilters(t *testing.T) {
	s := admintest.Busy()
	s.Clients = []proxy.Connection{{Username: "ann", Version: "5"}, {Username: "bob", Version: "5"}, {Username: "bob", Version: "5"}, {Username: "bob"}, {Protocol: "tcp"}}
	s.NotServed = nil
	for i, c := range s.Clients {
		s.NotServed = append(s.NotServed, refused.Entry{Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), Username: c.Username, MQTTVersion: c.Version})
	}
	c, filter := admin.NewClient(s.Serve(t, "127.0.0.1:0", "")), group.Filter{MQTTVersion: "5"}
	for _, got := range []admin.Groups{
		must.Value(c.ConnectionGroups(t.Context(), filter, group.ByUsername, 1))(t),
		must.Value(c.RefusedGroups(t.Context(), admin.RefusedQuery{Filter: filter, Limit: 1}, group.ByUsername))(t),
	} {
		if got.Total != 3 || len(got.Groups) != 1 || got.Groups[0].Value != "bob" || got.Groups[0].Count != 2 || got.MaxUnlisted != 1 || *got.Unidentified != 1 {
			t.Errorf("got %+v", got)
		}
	}
}
