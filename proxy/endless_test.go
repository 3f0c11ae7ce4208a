package proxy

import (
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// slowApplication sends "begin", and "end" once finish is closed. The path chooses the kind of response.
func slowApplication(t *testing.T, finish <-chan struct{}) string {
	t.Helper()
	return application(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/events":
			w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		case "/sized":
			w.Header().Set("Content-Length", "8")
		}
		io.WriteString(w, "begin")
		http.NewResponseController(w).Flush()
		select {
		case <-finish:
			io.WriteString(w, "end")
		case <-r.Context().Done():
		}
	})
}

// begin returns the rest of a response of slowApplication.
func (r *webRig) begin(t *testing.T, path string) io.Reader {
	t.Helper()
	response, err := r.client.Get(r.url + path)
	must.Succeed(t, err)
	t.Cleanup(func() { response.Body.Close() })
	receiveText(t, response.Body, "begin")
	return response.Body
}

// at returns the connections and responses that belong to an endpoint.
func (r *rig) at(endpoint string) []served.Conn {
	return slices.DeleteFunc(slices.Collect(r.Conns()), func(c served.Conn) bool { return c.Info().Endpoint != endpoint })
}

func TestEventStreamsEndCleanlyWhileOtherResponsesFinish(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		finish := make(chan struct{})
		addr := slowApplication(t, finish)
		r := newWebRig(t, s, addr)
		events := []io.Reader{r.begin(t, "/events"), r.begin(t, "/events")}
		others := []io.Reader{r.begin(t, "/sized"), r.begin(t, "/chunked")}
		endless := r.at(addr)
		if len(endless) != 3 {
			t.Fatalf("%d responses are listed, want the 3 without a length", len(endless))
		}
		for _, c := range endless {
			if to, _ := c.Destination(); to != "test" || c.Info().Upstream != "test" || c.Info().State != served.Open {
				t.Errorf("%+v has the destination %q", c.Info(), to)
			}
			if c.Close(reason.EndpointDrained, time.Hour); c.Info().State != served.Closing {
				t.Errorf("after Close: %+v", c.Info())
			}
		}
		for _, body := range events {
			if rest, err := io.ReadAll(body); err != nil || len(rest) > 0 {
				t.Errorf("an event stream ended with %q, %v", rest, err)
			}
		}
		for _, l := range r.lines(t, 2) {
			if l.Reason != reason.EndpointDrained || l.Status != http.StatusOK {
				t.Errorf("access log: %+v", l)
			}
		}
		close(finish)
		for _, body := range others {
			if rest, err := io.ReadAll(body); err != nil || string(rest) != "end" {
				t.Errorf("an ordinary response ended with %q, %v", rest, err)
			}
		}
		testwait.Until(t, "the endpoint is empty", func() bool { return r.pool.Connections(addr) == 0 && len(r.at(addr)) == 0 })
	})
}

func TestAClientCanTellThatAnEndlessResponseWasCut(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		addr := slowApplication(t, nil)
		r := newWebRig(t, s, addr)
		body := r.begin(t, "/chunked")
		closed := time.Now()
		r.at(addr)[0].Close(reason.EndpointDrained, 0)
		if _, err := io.ReadAll(body); err == nil || time.Since(closed) < 5*time.Second {
			t.Errorf("it ended after %v with the error %v", time.Since(closed), err)
		}
		if l := r.lines(t, 1)[0]; l.Reason != reason.EndpointDrained || r.pool.Connections(addr) != 0 {
			t.Errorf("%d connections are left; access log: %+v", r.pool.Connections(addr), l)
		}
	})
}

func TestAWebSocketOfAnApplicationBelongsToItsEndpoint(t *testing.T) {
	t.Parallel()
	addr := application(t, func(w http.ResponseWriter, r *http.Request) {
		if c, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			c.ReadMessage()
			c.Close()
		}
	})
	r := newWebRig(t, settings(HTTP), addr)
	client, response, err := websocket.DefaultDialer.Dial("ws://"+r.addr, nil)
	must.Succeed(t, err)
	defer response.Body.Close()
	defer client.Close()
	c := r.at(addr)[0]
	if to, _ := c.Destination(); to != "test" || !c.Info().Opaque {
		t.Errorf("%+v has the destination %q", c.Info(), to)
	}
	c.Close(reason.EndpointDrained, 0)
	testwait.Until(t, "the endpoint is empty", func() bool { return r.pool.Connections(addr) == 0 })
}

func TestAnEventStreamDoesNotDelayAShutdown(t *testing.T) {
	t.Parallel()
	eachWebTransport(t, func(t *testing.T, s *Settings) {
		r := newWebRig(t, s, slowApplication(t, nil))
		body := r.begin(t, "/events")
		FinishDrain([]*Listener{r.Listener})
		if _, err := io.ReadAll(body); err != nil {
			t.Errorf("it ended with %v", err)
		}
		testwait.Until(t, "the connection is closed", func() bool { return r.Stats().Active == 0 })
	})
}
