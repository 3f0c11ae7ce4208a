package overload

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/bench/hook"
)

// fakeProxy returns the message and the grpc-status for a request. An empty status resets the stream.
type fakeProxy func(*http.Request) (message []byte, status string)

func (f fakeProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	message, status := f(r)
	if status == "" {
		return nil, io.ErrUnexpectedEOF
	}
	return &http.Response{Body: io.NopCloser(bytes.NewReader(message)), Trailer: http.Header{"Grpc-Status": {status}}}, nil
}

func nodeWith(proxy fakeProxy) *node {
	return &node{addr: "127.0.0.1:1", conns: []http.RoundTripper{proxy}}
}

func relays(r *http.Request) ([]byte, string)     { return hook.ServerAnswer(r.URL.Path), "0" }
func refuses(r *http.Request) ([]byte, string)    { return hook.ServerAnswer(r.URL.Path), "14" }
func resets(*http.Request) ([]byte, string)       { return nil, "" }
func acknowledges(*http.Request) ([]byte, string) { return make([]byte, hook.PrefixSize), "0" }

func TestALoginFollowsTheRulesOfEMQX(t *testing.T) {
	type faults map[string]fakeProxy
	whole := []string{hook.Connect, hook.Authenticate, hook.SessionCreated, hook.Connected, hook.Connack}
	refused := []string{hook.Connect, hook.Authenticate, hook.Connack}
	partial, failed := Result{Logins: 1, Accepted: 1, UsefulCalls: 4}, Result{Logins: 1}
	for name, test := range map[string]struct {
		faults faults
		calls  []string
		want   Result
	}{
		"no fault":                 {nil, whole, Result{Logins: 1, Accepted: 1, Complete: 1, UsefulCalls: 5}},
		"failed authentication":    {faults{hook.Authenticate: refuses}, refused, failed},
		"failed notification":      {faults{hook.Connect: refuses}, whole, partial},
		"the proxy's own response": {faults{hook.Connected: acknowledges}, whole, partial},
		"one reset costs 5 s":      {faults{hook.Connect: resets}, whole, partial},
		"two resets take too long": {faults{hook.Connect: resets, hook.Connected: resets}, whole, failed},
	} {
		synctest.Test(t, func(t *testing.T) {
			methods := make(chan string, 2*LoginCalls)
			n := nodeWith(func(r *http.Request) ([]byte, string) {
				methods <- r.URL.Path
				request, _ := io.ReadAll(r.Body)
				if client, _ := hook.Client(request); string(client) != hook.ClientID(7) {
					t.Errorf("%s has the client id %q", r.URL.Path, client)
				}
				if fault := test.faults[r.URL.Path]; fault != nil {
					return fault(r)
				}
				return relays(r)
			})
			var got tally
			got.login(t.Context(), n, 7)
			if got.counts != test.want {
				t.Errorf("%s: %+v, want %+v", name, got.counts, test.want)
			}
			var calls []string
			for range len(methods) {
				calls = append(calls, <-methods)
			}
			if !slices.Equal(calls, test.calls) {
				t.Errorf("%s: called %v, want %v", name, calls, test.calls)
			}
		})
	}
}

func TestATimeoutDoesNotResetTheStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		streams := make(chan context.Context, 1)
		n := nodeWith(func(r *http.Request) ([]byte, string) {
			streams <- r.Context()
			<-r.Context().Done()
			return resets(r)
		})
		began := time.Now()
		if n.load(t.Context()) == nil {
			t.Error("the call succeeded without a response")
		}
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("the call took %s on the simulated clock", took)
		}
		if (<-streams).Err() != nil {
			t.Error("the stream was reset")
		}
	})
}
