package proxy

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestACloseAfterTheHandshakePointsToTheCertificateButIsNoFailedLogin(t *testing.T) {
	t.Parallel()
	const closed = "the client closed the connection right after the TLS handshake"
	issuer := testcert.NewCA(t)
	for name, c := range map[string]struct {
		protocol   Protocol
		version    uint16
		serverName string
		notAfter   time.Time
		want       string // What follows closed.
	}{
		"TLS 1.2":      {protocol: MQTT, version: tls.VersionTLS12, serverName: "edge.test"},
		"TLS 1.3":      {protocol: MQTT, serverName: "edge.test"},
		"WebSocket":    {protocol: MQTTOverWebSocket},
		"HTTP":         {protocol: HTTP},
		"auto":         {protocol: Auto},
		"another name": {protocol: MQTT, serverName: "other.test", want: "no certificate has the server name"},
		"expired":      {protocol: MQTT, notAfter: time.Now().Add(-time.Minute), want: "expired"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cert, key := testcert.PEM(t, issuer, ca.Leaf{DNSNames: []string{"edge.test"}, NotAfter: c.notAfter})
			store, err := certs.Open("test", certs.Options{Certificates: []certs.KeyPair{{CertPEM: cert, KeyPEM: key}}}, nil, quiet)
			must.Succeed(t, err)
			s := settings(c.protocol)
			s.TLS, s.Certificates = store.ServerConfig(), store
			r := newRig(t, s)
			tlsClient(t, r.dial(t), &tls.Config{InsecureSkipVerify: true, ServerName: c.serverName, MaxVersion: c.version}).Close()
			r.lines(t, 1)

			got := r.Refused(refused.Filter{})[0]
			rest, found := strings.CutPrefix(got.Error, closed)
			if got.Reason != reason.ClientGone || !found || !strings.Contains(rest, c.want) || (rest == "") != (c.want == "") {
				t.Errorf("got %+v", got)
			}
			if failing := r.Logins().Report(time.Now().Add(time.Minute)).Failing; len(failing) > 0 {
				t.Errorf("a health check would count as a failed login: %+v", failing)
			}
		})
	}
}
