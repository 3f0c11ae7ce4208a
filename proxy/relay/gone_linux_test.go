package relay

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// impatient is a client that gives up instead of reading.
type impatient struct{ net.Conn }

func (c impatient) Read([]byte) (int, error) { return 0, errors.Join(io.EOF, c.Close()) }

func TestAClientThatHasGivenUpCostsNoHandshake(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		outer, inner := tcpPair(t)
		defer inner.Close()
		tls.Client(impatient{outer}, &tls.Config{ServerName: "mqtt.test"}).Handshake()
		c, err := NewConn(inner, nil)
		must.Succeed(t, err)
		testwait.Until(t, "the end has arrived", c.PeerClosed)
		cert, work := testcert.Untrusted(t), 0
		config := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { work++; return &cert, nil }}
		_, state, err := newRelay(t, loops).Handshake(c, config, func() error { work++; return nil })
		if work > 0 || !errors.Is(err, io.EOF) || state.ServerName != "mqtt.test" {
			t.Errorf("%d loops: %d steps of a handshake for %q: %v", loops, work, state.ServerName, err)
		}
	}
}
