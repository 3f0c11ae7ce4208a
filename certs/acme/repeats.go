package acme

import (
	"errors"
	"net/http"
)

var errReplacementRejected = errors.New("the CA has rejected an order with the field replaces")

// repeats calls count before each request for a new order but the first, and does not send the request if count fails.
type repeats struct {
	http.RoundTripper
	newOrder string // the URL
	count    func() error
	replaces bool // The order has the field replaces.

	placed bool
	status int // The status of the response to the last order, or 0 if there was none.
}

func (p *repeats) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.String() != p.newOrder {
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
	p.placed = p.status != http.StatusBadRequest // A request with a stale nonce is sent again, and is the same order.
	return response, err
}

// admit returns why an order must not be sent.
func (p *repeats) admit() error {
	switch {
	case !p.placed:
		return nil
	case p.replacementRejected():
		return errReplacementRejected // acmez would use up the allowed orders, and leave none for an order without the field.
	}
	return p.count()
}

// replacementRejected reports whether the field replaces may be why the last order has failed. CAs do not agree on an error for that:
// Pebble reports an unknown certificate as an internal error. A CA that is unreachable or busy has not judged the order.
func (p *repeats) replacementRejected() bool {
	switch p.status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	}
	return p.replaces && p.status >= http.StatusBadRequest
}

// dropReplaces prepares for the order without the field, which counts as another one.
func (p *repeats) dropReplaces() { p.replaces, p.placed = false, true }
