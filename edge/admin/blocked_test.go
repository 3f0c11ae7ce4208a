package admin

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/group"
)

func TestClientsAreBlockedListedAndLetInAgain(t *testing.T) {
	c := NewClient(serve(t, &process{}, loopback, ""))
	ctx := context.Background()
	const id = "a/&\xff\n"
	got, err := c.Block(ctx, id, time.Hour, true)
	if want := (Blocking{Outcome: outcome(true), Ban: Block{ClientID: id, Until: noon.Add(time.Hour), Local: true}, Kicked: 1}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := c.Block(ctx, "", time.Hour, false); err == nil || !strings.Contains(err.Error(), "client_id is empty") {
		t.Errorf("got %v", err)
	}
	if err := c.Unblock(ctx, group.Filter{ClientID: "dev-7"}); err != nil {
		t.Error(err)
	}
	if err := c.Unblock(ctx, group.Filter{ClientID: "dev-8"}); err == nil || err.Error() != "this client is not blocked" {
		t.Errorf("got %v", err)
	}
	list, err := c.Blocked(ctx)
	if want := (&process{}).Blocked(); err != nil || !reflect.DeepEqual(list, want) {
		t.Errorf("got %+v, %v", list, err)
	}
}

func TestAKickNeverIgnoresAParameter(t *testing.T) {
	p := &process{}
	addr := serve(t, p, loopback, "")
	for _, query := range []string{"", "local=true", "listener=a&username=", "listener=a&user=b", "listener=a&username=100%", "username=a&for=0s", "username=a&dry_run=true"} {
		if got := ask(t, http.MethodPost, addr, "/api/v1/kick?"+query); got.status != http.StatusBadRequest {
			t.Errorf("%q: %d %s", query, got.status, got.body)
		}
	}
	if got := ask(t, http.MethodGet, addr, "/api/v1/kick/preview?username=a"); got.status != http.StatusOK || len(p.kicked) > 0 {
		t.Errorf("%d %s, kicked %q", got.status, got.body, p.kicked)
	}
}
