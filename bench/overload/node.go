package overload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/bench/hook"
)

const (
	poolSize       = 8                // EMQX's default number of connections.
	requestTimeout = 5 * time.Second  // EMQX's default, which hook.Header sends as grpc-timeout.
	connectTimeout = 10 * time.Second // How long a device waits for CONNACK.
)

// LoginCalls is the number of calls of an accepted login.
const LoginCalls = 5

// node calls hooks as an EMQX node with failed_action = deny does.
type node struct {
	addr    string
	conns   []http.RoundTripper
	streams sync.WaitGroup // A stream outlives a call that has timed out.
}

// load calls OnProviderLoaded.
func (n *node) load(ctx context.Context) error {
	if !hook.Registers(n.call(ctx, 0, hook.ProviderLoaded, hook.LoadedRequest())) {
		return errors.New("OnProviderLoaded failed or did not register " + hook.Registered)
	}
	return nil
}

// login makes the calls for which a CONNACK waits, one after the other. A failed notification only costs time. The calls continue after
// the device has given up, because the connection's process in EMQX is blocked in them.
func (n *node) login(ctx context.Context, device int) (accepted bool, answered int) {
	call := func(method string, request []byte) bool {
		served := n.served(ctx, device, method, request)
		if served {
			answered++
		}
		return served
	}
	began, client := time.Now(), hook.ClientID(device)
	call(hook.Connect, hook.ConnectRequest(client))
	if !call(hook.Authenticate, hook.AuthenticateRequest(client)) {
		call(hook.Connack, hook.ConnackRequest(client, hook.NotAuthorized))
		return false, answered
	}
	call(hook.SessionCreated, hook.SessionRequest(client))
	call(hook.Connected, hook.SessionRequest(client))
	call(hook.Connack, hook.ConnackRequest(client, hook.Success))
	return time.Since(began) < connectTimeout, answered
}

// served makes a call and reports whether a hook server's response arrived in time.
func (n *node) served(ctx context.Context, device int, method string, request []byte) bool {
	return bytes.Equal(n.call(ctx, device, method, request), hook.ServerAnswer(method))
}

// call returns the response, or nil if the call fails. Like EMQX, it does not reset the stream at the timeout, and it waits for the timeout
// if the peer resets the stream or closes the connection.
func (n *node) call(ctx context.Context, device int, method string, request []byte) []byte {
	responses := make(chan []byte, 1)
	n.streams.Go(func() {
		if response, err := n.exchange(ctx, device, method, request); err == nil {
			responses <- response
		}
	})
	select {
	case response := <-responses:
		return response
	case <-time.After(requestTimeout):
	case <-ctx.Done():
	}
	return nil
}

// exchange returns no message for a status other than OK, and an error if the stream ends without a complete response.
func (n *node) exchange(ctx context.Context, device int, method string, message []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.addr+method, bytes.NewReader(message))
	if err != nil {
		return nil, err
	}
	request.ContentLength, request.GetBody = -1, nil // EMQX sends no length and never repeats a call.
	for _, field := range hook.Header(method, n.addr) {
		if !strings.HasPrefix(field[0], ":") {
			request.Header.Set(field[0], field[1])
		}
	}
	response, err := n.conns[device%len(n.conns)].RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.Trailer.Get("Grpc-Status") != "0" {
		return nil, err
	}
	return body, err
}
