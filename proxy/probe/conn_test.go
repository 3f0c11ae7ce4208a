package probe

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
)

// crypto/tls uses up a sequence number for a record that it could not send, and sets a new deadline for its close_notify.
func TestAProbeThatTimesOutBeforeAWriteSendsNoUndecryptableRecord(t *testing.T) {
	l := must.Value(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{testcert.Untrusted(t)}, SessionTicketsDisabled: true}))(t)
	defer l.Close()
	ended := make(chan error, 1)
	go func(l net.Listener) {
		c, err := l.Accept()
		if err == nil {
			_, err = io.Copy(io.Discard, c)
			c.Close()
		}
		ended <- err
	}(l)
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Patience)
	defer cancel()
	dialer := dial.Dialer{TLS: func(string) *tls.Config { return &tls.Config{InsecureSkipVerify: true} }}
	c := must.Value(connect(ctx, dialer, l.Addr().String()))(t)
	must.Succeed(t, c.startProxyAndTLS())

	cancel()
	c.setTimeout(maxProbeTime) // It expires the deadline, because the probe has ended.
	if disconnect(c) == nil {
		t.Error("a write has succeeded after the end of the probe")
	}
	c.closeWithFIN()
	if err := <-ended; err != nil {
		t.Errorf("the endpoint's read ends with %v, want the end of the stream", err)
	}
}
