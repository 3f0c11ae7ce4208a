package web

import (
	"errors"
	"net/http"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
)

// statusClientGone is how nginx logs requests whose client did not wait for the response.
const statusClientGone = 499

var errNotRead = errors.New("the endpoint did not read from the request body within idle_timeout")

// dialError is an error before anything was sent to the endpoint.
type dialError struct{ err error }

func (e *dialError) Error() string { return e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }

// Failure is why a request has no response from an endpoint, and what the client gets instead.
type Failure struct {
	Status int
	Reason string // for the access log
	Text   string // for the client
	Err    error  // for operators; may be nil
}

// failureOf chooses the status and the reason for an error of [Upstream.RoundTrip].
func (x *exchange) failureOf(err error) Failure {
	_, dialFailed := errors.AsType[*dialError](err)
	bodyErr := x.body.readErr.Load()
	switch stalled := x.stall.reason(); {
	case stalled == reason.UpstreamTimeout:
		return Failure{http.StatusGatewayTimeout, stalled, "the server did not read the request in time", errNotRead}
	case stalled == reason.ClientTimeout:
		return Failure{http.StatusRequestTimeout, reason.ClientTimeout, "the rest of the request did not arrive in time", err}
	case errors.Is(err, panics.ErrRecovered):
		return Failure{http.StatusInternalServerError, reason.InternalError, "the proxy has run into a bug", err}
	case x.request.Context().Err() != nil:
		return Failure{statusClientGone, reason.ClientGone, "", err}
	case bodyErr != nil:
		return Failure{http.StatusBadRequest, reason.BadRequest, "the request body is incomplete or malformed", err}
	case errors.Is(err, balancer.ErrNoEndpoint):
		return Failure{http.StatusServiceUnavailable, reason.NoEndpoint, "no server is available", err}
	case dialFailed && dial.IsLimit(err):
		return Failure{http.StatusInternalServerError, reason.LocalLimit, "the proxy has reached a resource limit", err}
	case dialFailed:
		return Failure{http.StatusBadGateway, reason.UpstreamFailed, "no server could be reached", err}
	case dial.IsTimeout(err):
		return Failure{http.StatusGatewayTimeout, reason.UpstreamTimeout, "the server did not answer in time", err}
	}
	return Failure{http.StatusBadGateway, reason.UpstreamReset, "the server did not answer", err}
}
