package proxy

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// minAckDelay is the 40 ms for which Linux delays an ACK, less one tick of its coarsest clock.
const minAckDelay = 30 * time.Millisecond

// recordByRecord writes each TLS record separately, as Java and GnuTLS do.
type recordByRecord struct{ net.Conn }

func (c recordByRecord) Write(records []byte) (written int, err error) {
	const headerLen = 5
	for written < len(records) && err == nil {
		rest := records[written:]
		var n int
		n, err = c.Conn.Write(rest[:headerLen+int(binary.BigEndian.Uint16(rest[3:]))])
		written += n
	}
	return written, err
}

// A busy host slows some logins, but a delayed ACK slows all of them. So a single quick login proves that none is needed.
func TestALoginWithNaglesAlgorithmWaitsForNoDelayedAck(t *testing.T) {
	devices := []struct {
		name                    string
		version                 uint16
		resumes, separateWrites bool
	}{
		{name: "TLS 1.3", version: tls.VersionTLS13},
		{name: "TLS 1.3 in several writes", version: tls.VersionTLS13, separateWrites: true},
		{name: "TLS 1.2 in several writes", version: tls.VersionTLS12, separateWrites: true},
		{name: "TLS 1.2 resumed", version: tls.VersionTLS12, resumes: true},
	}
	for _, protocol := range []Protocol{MQTT, TCP} {
		for _, device := range devices {
			t.Run(fmt.Sprintf("%s, %s", protocol, device.name), func(t *testing.T) {
				e, s, config := newEndpoint(t, nil), settings(protocol), clientTLS(t)
				s.TLS = serverTLS(t)
				s.TLS.SetSessionTicketKeys([][32]byte{{1}})
				config.MaxVersion, config.CurvePreferences = device.version, []tls.CurveID{tls.CurveP256}
				if device.resumes {
					config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
				}
				r, connect := newRig(t, s, e.addr), connects("nagle")["5"]

				testwait.Until(t, "a login that is quicker than a delayed ACK", func() bool {
					tcp := r.dial(t)
					defer tcp.Close()
					must.Succeed(t, tcp.SetNoDelay(false))
					var wire net.Conn = tcp
					if device.separateWrites {
						wire = recordByRecord{tcp}
					}
					began := time.Now()
					client := tlsClient(t, wire, config)
					send(t, client, connect)
					server := e.next(t)
					defer server.Close()
					receiveText(t, server, string(connect))
					took := time.Since(began)
					send(t, server, connack)
					receiveText(t, client, string(connack))
					return took < minAckDelay && client.ConnectionState().DidResume == device.resumes
				})
			})
		}
	}
}
