package web

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
)

func TestAGracefulCloseDuringAResponseLetsTheNextRequestThrough(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	r.action = Action{Redirect: ToSamePort}
	client, c := r.connect(t, false)
	exchange := func(duringResponse func()) *http.Response {
		t.Helper()
		if _, err := io.WriteString(client, "GET / HTTP/1.1\r\nHost: app\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		first := make([]byte, 1) // The pipe has no buffer, so the server is still writing afterwards.
		if _, err := client.Read(first); err != nil {
			t.Fatal(err)
		}
		duringResponse()
		response, err := http.ReadResponse(bufio.NewReader(io.MultiReader(bytes.NewReader(first), client)), nil)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response
	}
	if exchange(func() { c.CloseGracefully(reason.Shutdown, nil, time.Hour) }).Close {
		t.Fatal("the first response has announced the close")
	}
	if !exchange(func() {}).Close {
		t.Error("the second response has not announced the close")
	}
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after the second response: %v", err)
	}
}
