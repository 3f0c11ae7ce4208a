package admin

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

func TestAShareIsAPercentageOrThatOfTheFile(t *testing.T) {
	p := &process{}
	addr := serve(t, p, loopback, "")
	c := NewClient(addr)
	for _, share := range []string{"20%", "0.5 %", "0%", "100%", "file"} {
		if _, err := c.SetShare(context.Background(), "mqtt/a", "emqx new", share, share == "file"); err != nil {
			t.Errorf("%s: %v", share, err)
		}
	}
	want := []string{
		"share 20000 mqtt/a emqx new", "share 500 mqtt/a emqx new", "share 0 mqtt/a emqx new", "share 100000 mqtt/a emqx new", "share local mqtt/a emqx new",
	}
	if !reflect.DeepEqual(p.drained, want) {
		t.Errorf("got %q", p.drained)
	}
	for _, share := range []string{"20", "-1%", "100.1%", "NaN%", "half"} {
		if _, err := c.SetShare(context.Background(), "mqtt", "emqx", share, false); err == nil || !strings.Contains(err.Error(), "write a percentage") {
			t.Errorf("%q: %v", share, err)
		}
	}
	if got := ask(t, http.MethodPost, addr, "/api/v1/listeners/mqtt/routes/emqx?share=5%25&local=1"); got.status != http.StatusBadRequest {
		t.Errorf("%d %s", got.status, got.body)
	}
}
