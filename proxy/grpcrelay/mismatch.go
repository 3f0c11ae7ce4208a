package grpcrelay

import (
	"cmp"
	"fmt"
	"io"
)

// This file tells operators what to change if a provider (a gRPC server) does not speak the configured protocol.

// recordTypeAlert begins a TLS alert (RFC 8446, section 5.1).
const recordTypeAlert = 21

// checkFirstByte fails if the provider does not speak HTTP/2. A first frame is shorter than 64 KiB, so its length begins with a zero byte.
func (p *Provider) checkFirstByte(first byte) error {
	http1 := first == 'H' || first == '<' // Some servers send an error page without a status line.
	var message string
	switch {
	case first == 0:
		return nil
	case first == recordTypeAlert && !p.o.TLS:
		message = "the endpoint expects TLS: add tls to the upstream"
	case http1 && p.o.TLS:
		message = "the endpoint speaks HTTP/1.1, but gRPC needs HTTP/2: enable HTTP/2 in it, or use its gRPC port"
	case http1: // nginx also responds like this on a port with TLS.
		message = "the endpoint speaks HTTP/1.1, but gRPC needs HTTP/2: enable HTTP/2 without TLS (h2c) in it, or add tls to the upstream if the port has TLS"
	default:
		message = "the endpoint does not speak HTTP/2, which gRPC needs: check that this is its gRPC port"
	}
	return connError{codeProtocol, message}
}

// Ended is called by the event loop when the connection has ended. If the provider has sent nothing, it may have expected TLS.
func (p *Provider) Ended(err error) {
	if !p.hasReceivedBytes() && !p.o.TLS { // Most gRPC servers with TLS send no alert.
		err = fmt.Errorf("the endpoint closed the connection without a response (%w): if it expects TLS, add tls to the upstream", cmp.Or(err, io.EOF))
	}
	p.conn.Ended(err)
}

func (p *Provider) hasReceivedBytes() bool { return p.gotSettings || p.partial != nil }
