package proxy

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const withCertificate = tlvparse.PP2_BITFIELD_CLIENT_SSL | tlvparse.PP2_BITFIELD_CLIENT_CERT_CONN | tlvparse.PP2_BITFIELD_CLIENT_CERT_SESS

// offloads is the header of a load balancer at which the client's TLS connection ends.
func offloads(t *testing.T, client uint8, verify uint32, commonName string) []byte {
	t.Helper()
	ssl := tlvparse.PP2SSL{Client: client, Verify: verify, TLV: []proxyproto.TLV{
		{Type: proxyproto.PP2_SUBTYPE_SSL_VERSION, Value: []byte("TLSv1.2")},
		{Type: proxyproto.PP2_SUBTYPE_SSL_CN, Value: []byte(commonName)},
	}}
	tlv, err := ssl.Marshal()
	must.Succeed(t, err)
	return headerOf(t, 2, proxyproto.TLV{Type: proxyproto.PP2_TYPE_AUTHORITY, Value: []byte("devices.test")}, tlv)
}

// relayed waits until a client is relayed, and describes its connection.
func (r *rig) relayed(t *testing.T, clientID string) Connection {
	t.Helper()
	var found []Connection
	testwait.Until(t, "a relayed connection", func() bool {
		found = r.list(clientID, 0)
		return len(found) == 1 && found[0].BytesOut > 0
	})
	return found[0]
}

// tellsOn returns what the endpoint is told of a client, and what the log and the API show.
func tellsOn(t *testing.T, s *Settings, header []byte, enter func(net.Conn) net.Conn) (texts map[proxyproto.PP2Type]string, ssl tlvparse.PP2SSL, shown string) {
	t.Helper()
	e := newEndpoint(t, nil)
	r := newRig(t, s, e.addr)
	client := enter(&withPrefix{r.dial(t), header})
	send(t, client, testmqtt.Connect("device", 0))
	server := e.next(t)
	h, _ := receiveHeader(t, server)
	wantAddresses(t, h, 2, theClient, theDialed)
	send(t, server, connack)
	receiveText(t, client, string(connack))
	listed := r.relayed(t, "device")
	hangUp(t, client, server)
	l := r.wantClosed(t, "client_closed")
	if l.ClientCN != listed.CommonName {
		t.Errorf("the log has the common name %q, the API %q", l.ClientCN, listed.CommonName)
	}
	tlvs, err := h.TLVs()
	must.Succeed(t, err)
	texts = make(map[proxyproto.PP2Type]string)
	for _, tlv := range tlvs {
		texts[tlv.Type] = string(tlv.Value)
	}
	ssl, _ = tlvparse.FindSSL(tlvs)
	return texts, ssl, l.ClientCN
}

func TestTheCommonNameInATrustedHeaderIsPassedOn(t *testing.T) {
	t.Parallel()
	plain := func(c net.Conn) net.Conn { return c }
	for name, tt := range map[string]struct {
		client uint8
		verify uint32
		given  string
		told   string
		shown  string
	}{
		"verified":             {withCertificate, 0, "device-7", "device-7", "device-7"},
		"of a resumed session": {withCertificate &^ tlvparse.PP2_BITFIELD_CLIENT_CERT_CONN, 0, "device-7", "device-7", "device-7"},
		"control characters":   {withCertificate, 0, "device\n-7", "device-7", "device\n-7"},
		"not verified":         {withCertificate, 18, "admin", "", ""},
		"no certificate":       {tlvparse.PP2_BITFIELD_CLIENT_SSL, 0, "admin", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			texts, ssl, shown := tellsOn(t, trusting(MQTT), offloads(t, tt.client, tt.verify, tt.given), plain)
			if cn, _ := ssl.ClientCN(); cn != tt.told || shown != tt.shown || ssl.Verified() != (tt.told != "") {
				t.Errorf("told %q, verified %v; shown %q", cn, ssl.Verified(), shown)
			}
			if v, _ := ssl.SSLVersion(); v != "TLSv1.2" || texts[proxyproto.PP2_TYPE_AUTHORITY] != "devices.test" {
				t.Errorf("version %q, TLVs %q", v, texts)
			}
		})
	}
	t.Run("no TLS", func(t *testing.T) {
		if texts, _, shown := tellsOn(t, trusting(MQTT), offloads(t, 0, 0, "admin"), plain); len(texts) != 0 || shown != "" {
			t.Errorf("told %q, shown %q", texts, shown)
		}
	})
}

// A load balancer may use a certificate of its own to connect to mqedge. It is not the client's.
func TestTheBalancersOwnCertificateIsNotTheClients(t *testing.T) {
	t.Parallel()
	balancer := func(c net.Conn) net.Conn {
		config := clientTLS(t)
		config.Certificates = []tls.Certificate{certificate(t, ca.Leaf{CommonName: "balancer", Client: true})}
		return tlsClient(t, c, config)
	}
	for want, header := range map[string][]byte{
		"device-7": offloads(t, withCertificate, 0, "device-7"),
		"":         offloads(t, tlvparse.PP2_BITFIELD_CLIENT_SSL, 0, "x"),
		"balancer": headerOf(t, 2), // it forwards the client's own TLS
	} {
		s := trusting(MQTT)
		s.TLS = serverTLS(t)
		s.TLS.ClientAuth, s.TLS.ClientCAs = tls.RequireAndVerifyClientCert, roots(t)
		_, ssl, shown := tellsOn(t, s, header, balancer)
		if cn, _ := ssl.ClientCN(); cn != want || shown != want {
			t.Errorf("told %q, shown %q, want %q", cn, shown, want)
		}
	}
}

// A load balancer may send the server name with the rest about TLS, or alone.
func TestClientsStayTogetherByTheServerNameInATrustedHeader(t *testing.T) {
	t.Parallel()
	alone := headerOf(t, 2, proxyproto.TLV{Type: proxyproto.PP2_TYPE_AUTHORITY, Value: []byte("devices.test")})
	for name, header := range map[string][]byte{"with TLS": offloads(t, withCertificate, 0, "device-7"), "alone": alone} {
		t.Run(name, func(t *testing.T) {
			s := trusting(MQTT)
			s.Route.HashKey = "sni"
			e := newEndpoint(t, nil)
			r := newRig(t, s, e.addr)
			client := &withPrefix{r.dial(t), header}
			send(t, client, testmqtt.Connect("device", 0))
			server := e.next(t)
			h, _ := receiveHeader(t, server)
			tlvs, err := h.TLVs()
			must.Succeed(t, err)
			if len(tlvs) == 0 || tlvs[0].Type != proxyproto.PP2_TYPE_AUTHORITY || string(tlvs[0].Value) != "devices.test" {
				t.Errorf("the endpoint was told %v", tlvs)
			}
			send(t, server, connack)
			receiveText(t, client, string(connack))
			if got := r.relayed(t, "device"); got.ServerName != "devices.test" {
				t.Errorf("the API shows the server name %q", got.ServerName)
			}
			r.conns.each(func(c *conn) bool {
				if c.client.hashKey("sni") != balancer.KeyOf("devices.test") {
					t.Error("the client goes by something else than the server name")
				}
				return true
			})
			hangUp(t, client, server)
			if l := r.wantClosed(t, "client_closed"); l.ServerName != "devices.test" {
				t.Errorf("the log has the server name %q", l.ServerName)
			}
		})
	}
}
