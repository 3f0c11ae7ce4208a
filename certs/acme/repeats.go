package acme

import (
	"errors"
	"net/http"
)

var errReplacementRejected = errors.New("the CA has rejected an order with the field replaces")

// repeatCounter is an HTTP transport that limits the orders which acmez repeats by itself. It calls count before each newOrder request
// except the first, and does not send the request if count fails.
type repeatCounter struct {
	http.RoundTripper
	newOrderURL string
	count       func() error
	replaces    bool // The order names the certificate that it replaces (the field "replaces", RFC 9773).

	nextIsRepeat bool
	status       int // The status of the response to the last order, or 0 if there was none.
}

func (p *repeatCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.String() != p.newOrderURL {
		return p.RoundTripper.RoundTrip(r)
	}
	if err := p.admit(); err != nil {
		r.Body.Close()
		return nil, err
	}
	response, err := p.RoundTripper.RoundTrip(r)
	p.status = 0
	if err == nil {
		p.status = response.StatusCode
	}
	p.nextIsRepeat = p.status != http.StatusBadRequest // After a stale nonce (400), acmez resends the same order.
	return response, err
}

// admit returns an error if the order must not be sent.
func (p *repeatCounter) admit() error {
	switch {
	case !p.nextIsRepeat:
		return nil
	case p.replacementRejected():
		return errReplacementRejected // Repeats would use up the allowed orders, and leave none for an order without "replaces".
	}
	return p.count()
}

// replacementRejected reports whether "replaces" may be why the last order has failed. CAs do not agree on an error for that:
// Pebble reports an unknown certificate as an internal error. A CA that is unreachable or busy has not judged the order.
func (p *repeatCounter) replacementRejected() bool {
	switch p.status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	}
	return p.replaces && p.status >= http.StatusBadRequest
}

// dropReplaces prepares for ordering again without "replaces". That order counts as a repeat.
func (p *repeatCounter) dropReplaces() { p.replaces, p.nextIsRepeat = false, true }
