package proxy

import (
	"errors"
	"io"
	"syscall"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// refusal is the error for a connection, request or call that is not served.
type refusal struct {
	// reason becomes a metric label, so it must be a constant of package reason. It is empty in a [closingRefusal].
	reason     string
	status     int   // an HTTP-style status for the access log, as in nginx
	err        error // details for operators; may be nil
	tellClient bool  // Respond to a client that is over a limit; see [setup.readBeforeRefusing].

	commonName string // from the client's certificate, if the handshake has failed
}

func (r *refusal) Error() string {
	if r.err == nil {
		return r.reason
	}
	return withDetail(r.reason, r.err.Error())
}

func (r *refusal) Unwrap() error { return r.err }

func isGone(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// text describes the refusal in words, for a response to the client.
func (r *refusal) text() string { return refused.Text(r.reason, r.err) }

// closingRefusal returns the refusal for a connection that mqedge is already closing. [setup.refuse] fills in the reason.
func closingRefusal() *refusal { return &refusal{status: 503} }

// refusalForServeError returns the refusal for an error in passing a connection to the relay, the HTTP server or a gRPC upstream.
func refusalForServeError(err error) *refusal {
	if dial.IsLocal(err) {
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	}
	return &refusal{reason: reason.ClientGone, status: 400, err: err}
}
