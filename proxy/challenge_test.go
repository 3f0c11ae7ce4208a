package proxy

import (
	"crypto/tls"
	"io"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestAnAuthorityThatAsksOverTLSIsNotARefusedClient(t *testing.T) {
	t.Parallel()
	a, err := authority()
	must.Succeed(t, err)
	cert, key := testcert.PEM(t, a, ca.Leaf{CommonName: "edge", DNSNames: []string{"edge.test"}})
	answer := certificate(t, ca.Leaf{DNSNames: []string{"edge.test"}})
	store, err := certs.Open("test", certs.Options{
		Certificates: []certs.KeyPair{{CertPEM: cert, KeyPEM: key}},
		Challenge: func(name string) *tls.Certificate {
			if name == "edge.test" {
				return &answer
			}
			return nil
		},
	}, nil, quiet)
	must.Succeed(t, err)
	for _, protocol := range []Protocol{MQTT, MQTTOverWebSocket, TCP, HTTP, Auto} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run(string(protocol)+" "+tls.VersionName(version), func(t *testing.T) {
				t.Parallel()
				s := settings(protocol)
				s.TLS = store.ServerConfig()
				r := newRig(t, s)
				config := clientTLS(t)
				config.NextProtos, config.MaxVersion = []string{certs.ChallengeProtocol}, version
				c := tlsClient(t, r.dial(t), config)
				if c.ConnectionState().NegotiatedProtocol != certs.ChallengeProtocol {
					t.Errorf("%+v", c.ConnectionState())
				}
				r.wantClosed(t, "acme_challenge")
				if listed := r.Refused(refused.Filter{}); len(listed) != 0 {
					t.Errorf("the authority was served, but is listed: %+v", listed)
				}

				config.ServerName = "unknown.test"
				if tls.Client(r.dial(t), config).Handshake() == nil {
					t.Error("a challenge that does not exist was answered")
				}
				testwait.Until(t, "the second one is counted", func() bool { return r.Stats().Closed["acme_challenge"] == 2 })
				if s := r.Stats(); len(s.Refused) != 0 || s.LastRefusal != "" {
					t.Errorf("%+v", s)
				}
			})
		}
	}
}

func TestAnAuthorityThatAsksOverHTTPIsNotRedirected(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.RedirectHTTPS = true
	s.Challenge = func(token string) (string, bool) { return "answer", token == "known" }
	r := newWebRig(t, s)
	const path = "/.well-known/acme-challenge/"
	if answer, text := r.do(t, "GET", path+"known", ""); answer.StatusCode != 200 || text != "answer" {
		t.Errorf("%s %s", answer.Status, text)
	}
	if answer, _ := r.do(t, "GET", path+"unknown", ""); answer.StatusCode != 308 {
		t.Errorf("another program's challenge: %s", answer.Status)
	}
	if l := r.lines(t, 2)[0]; l.Reason != "acme_challenge" {
		t.Errorf("%+v", l)
	}
}

func TestAnAuthorityIsAnsweredWhereTLSIsRequired(t *testing.T) {
	t.Parallel()
	a := newAutoRig(t, func(s *Settings) {
		s.TLS = serverTLS(t)
		s.Challenge = func(token string) (string, bool) { return "answer", token == "known" }
	})
	c := a.dial(t)
	_, err := c.Write([]byte("GET /.well-known/acme-challenge/known HTTP/1.0\r\nHost: edge.test\r\n\r\n"))
	must.Succeed(t, err)
	text, err := io.ReadAll(c)
	must.Succeed(t, err)
	if !strings.Contains(string(text), " 200 OK\r\n") || !strings.HasSuffix(string(text), "\r\n\r\nanswer") {
		t.Errorf("%s", text)
	}
}
