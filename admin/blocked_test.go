package admin

import (
	"context"
	"reflect"
	"testing"
	"time"
)

func TestClientsAreBlockedListedAndLetInAgain(t *testing.T) {
	c := NewClient(serve(t, &process{}, loopback, ""))
	ctx := context.Background()
	const id = "a/&\xff\n"
	got, err := c.Block(ctx, id, time.Hour, true)
	if want := (Blocking{Outcome: outcome(true), Ban: Block{ClientID: id, Until: noon.Add(time.Hour), Local: true}, Kicked: 1}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := c.Block(ctx, "", time.Hour, false); err == nil || err.Error() != "the client id is empty" {
		t.Errorf("got %v", err)
	}
	if err := c.Unblock(ctx, "dev-7"); err != nil {
		t.Error(err)
	}
	if err := c.Unblock(ctx, "dev-8"); err == nil || err.Error() != "this client is not blocked" {
		t.Errorf("got %v", err)
	}
	list, err := c.Blocked(ctx)
	if want := (&process{}).Blocked(); err != nil || !reflect.DeepEqual(list, want) {
		t.Errorf("got %+v, %v", list, err)
	}
}
