package admin_test

import (
	"context"
	"testing"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/admintest"
)

func TestRefusedClientsAreFound(t *testing.T) {
	c := admin.NewClient(admintest.BusyAt(noon).Serve(t, admintest.Loopback, ""))
	for _, test := range []struct {
		query admin.RefusedQuery
		want  int
	}{
		{admin.RefusedQuery{}, 3},
		{admin.RefusedQuery{Address: "203.0.113.7"}, 1},
		{admin.RefusedQuery{Address: "203.0.113.7:51234"}, 1}, // as connections shows it
		{admin.RefusedQuery{Address: "203.0.113.9/24"}, 2},
		{admin.RefusedQuery{ClientID: admintest.Refused(noon).Refused[1].ClientID}, 1},
		{admin.RefusedQuery{Since: time.Second}, 0},
	} {
		list, err := c.Refused(context.Background(), test.query)
		if err != nil || list.Total != test.want || len(list.Refused) != test.want {
			t.Errorf("%+v: %+v, %v", test.query, list, err)
		}
	}
	if list, err := c.Refused(context.Background(), admin.RefusedQuery{Limit: 1}); err != nil || list.Total != 3 || len(list.Refused) != 1 || list.Refused[0].Count != 91 {
		t.Errorf("got %+v, %v", list, err)
	}
}
