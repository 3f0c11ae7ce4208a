package acme

import (
	"errors"
	"net/http"
)

var errReplacementRejected = errors.New("the CA has rejected an order with the field replaces")

// repeatCounter is an HTTP transport that limits repeated certificate orders. The ACME library, acmez, orders again by itself after some
// failures, and such repeats must count against mqedge's limit on orders too.
type repeatCounter struct {
	http.RoundTripper
	newOrderURL string
	countRepeat func() error // Called before each repeat. If it fails, the repeat is not sent.
	replaces    bool         // The order names the certificate that it replaces (the field "replaces", RFC 9773).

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
	p.nextIsRepeat = p.status != http.StatusBadRequest // Resending after a stale nonce (400) is not a new order.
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
	return p.countRepeat()
}

// replacementRejected reports whether "replaces" may be why the last order has failed. CAs do not agree on an error for that:
// the test CA Pebble reports an unknown certificate as an internal error. So any error counts, unless the CA was unreachable or busy.
// Status 400 matters only when this is called after acmez has given up, because admit lets a resend after 400 pass.
func (p *repeatCounter) replacementRejected() bool {
	switch p.status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	}
	return p.replaces && p.status >= http.StatusBadRequest
}

// dropReplaces prepares for ordering again without "replaces". That order counts as a repeat.
func (p *repeatCounter) dropReplaces() { p.replaces, p.nextIsRepeat = false, true }
