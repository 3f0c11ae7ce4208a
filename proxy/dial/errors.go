package dial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/ports"
)

const (
	remedyMorePorts  = "widen net.ipv4.ip_local_port_range, or give the upstream more source_addresses or endpoints"
	remedySetSources = "no source port is left for this endpoint: set the upstream's source_addresses, or widen net.ipv4.ip_local_port_range"
	remedyAddress    = "an address in source_addresses is no longer assigned to this host: see `ip address`"
	remedyFamily     = "add an address of the endpoint's IP version to the upstream's source_addresses"
)

// HandshakeError is the failure of a TLS handshake with an endpoint.
type HandshakeError struct {
	Err error
	// afterHeader means that the endpoint closed the connection after a PROXY header. The endpoint may be healthy, and refuse only the
	// client that the header names.
	afterHeader bool
}

func (e *HandshakeError) Error() string { return "TLS: " + e.Err.Error() }
func (e *HandshakeError) Unwrap() error { return e.Err }

// IsLocal reports whether an error would occur with any endpoint: this host lacks a resource, the resolver does not answer, or the attempt
// was canceled. Such an error must not count against the endpoint's health.
//
// [ports.ErrFamily] is not such an error, because endpoints of the other IP version may still work.
func IsLocal(err error) bool {
	if lookup, failed := errors.AsType[*net.DNSError](err); failed {
		return !lookup.IsNotFound
	}
	return isAborted(err) || isAny(err,
		syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM,
		syscall.ENOSPC, // epoll_ctl returns it at the limit of watched files.
		ports.ErrNone, budget.ErrUsedUp,
	)
}

// Outcome tells the balancer what a failure to connect means for the endpoint's health. Pass the result to [balancer.Lease.DoneError].
func Outcome(err error) balancer.Outcome {
	switch handshake, failed := errors.AsType[*HandshakeError](err); {
	case failed && handshake.afterHeader:
		return balancer.Unserved // The client may be the cause, so the endpoint is only probed.
	case errors.Is(err, balancer.ErrSilent):
		return balancer.Silent // The SYN got no answer.
	case IsLocal(err):
		return balancer.Broken // The attempt broke off through no fault of the endpoint.
	}
	return balancer.ConnectFailed
}

// IsLimit reports whether messages to operators blame this host for an error. It is [IsLocal] without DNS errors, plus the lack of a
// suitable source address.
func IsLimit(err error) bool {
	_, lookup := errors.AsType[*net.DNSError](err)
	return !lookup && IsLocal(err) || isAny(err, errNoAddress, ports.ErrFamily)
}

// IsExhausted reports whether the process can open no more files, so that no other endpoint could be reached either.
func IsExhausted(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// IsTimeout reports whether a deadline has passed.
func IsTimeout(err error) bool {
	ne, ok := errors.AsType[net.Error](err)
	return ok && ne.Timeout() || errors.Is(err, os.ErrDeadlineExceeded)
}

// IsClosedByPeer reports whether the other side has closed or reset a connection.
func IsClosedByPeer(err error) bool {
	return isAny(err, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE)
}

// Unanswered marks an error as a [balancer.ErrUnanswered], and keeps its text.
func Unanswered(err error) error { return markedError{err, balancer.ErrUnanswered} }

// markedError wraps an error so that errors.Is also matches mark, without changing the text.
type markedError struct {
	error
	mark error
}

func (e markedError) Unwrap() error        { return e.error }
func (e markedError) Is(target error) bool { return target == e.mark }

func isAborted(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed)
}

func withRemedy(err error, remedy string) error { return fmt.Errorf("%w (%s)", err, remedy) }
