package admin_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
)

func TestReconnectingClientsAreFound(t *testing.T) {
	const odd = "a&b \xff"
	s := admintest.Busy()
	s.Fight(odd, time.Now(), "192.0.2.1", "192.0.2.2")
	s.Fight("dev-7", time.Now(), "192.0.2.3")
	addr := s.Serve(t, admintest.Loopback, "")
	c := admin.NewClient(addr)
	if got, err := c.Reconnects(t.Context(), odd, 0); err != nil || len(got.Clients) != 1 || got.Clients[0].ID() != odd {
		t.Errorf("by client id: %+v, %v", got, err)
	}
	if got, err := c.Reconnects(t.Context(), "", 1); err != nil || got.Total != 2 || len(got.Clients) != 1 {
		t.Errorf("with a limit: %+v, %v", got, err)
	}
	if got, err := c.Status(t.Context()); err != nil || got.Reconnecting != 2 {
		t.Errorf("the status counts %d, %v", got.Reconnecting, err)
	}
	response, err := http.Get("http://" + addr + "/api/v1/reconnects?limit=0")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("limit=0: %s", response.Status)
	}
}
