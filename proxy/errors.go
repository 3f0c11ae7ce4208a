package proxy

import (
	"errors"
	"io"
	"syscall"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// refusal is the reason why a connection was not served.
type refusal struct {
	reason string // of package reason, since it is a metric label
	status int    // for the access log, as in nginx
	err    error  // details for operators; may be nil
	limit  bool   // The client is over a limit, and should be told so; see [setup.readBeforeRefusing].

	commonName string // of a client's certificate that was not accepted
}

func (r *refusal) Error() string {
	if r.err == nil {
		return r.reason
	}
	return withDetail(r.reason, r.err.Error())
}

func (r *refusal) Unwrap() error { return r.err }

// isGone reports whether the peer closed or reset its connection.
func isGone(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// text returns the details.
func (r *refusal) text() string { return refused.Text(r.reason, r.err) }

// notTaken returns the refusal for a connection that the relay or a server has not taken.
func notTaken(err error) *refusal {
	if dial.IsLocal(err) {
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	}
	return &refusal{reason: reason.ClientGone, status: 400, err: err}
}
