package proxy

import (
	"bytes"
	"crypto/tls"
	"math"
	"net"
	"slices"
	"testing"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/group"
)

func TestOperatorsSeeWhatClientsUse(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	s.TLS.MinVersion = tls.VersionTLS10
	r := newRig(t, s, e.addr)
	clients := map[string]net.Conn{}
	for mqttVersion, version := range map[string]uint16{"3.1": tls.VersionTLS10, "3.1.1": tls.VersionTLS12, "5": tls.VersionTLS13} {
		config := clientTLS(t)
		config.MinVersion, config.MaxVersion = tls.VersionTLS10, version
		client := tlsClient(t, r.dial(t), config)
		clients[mqttVersion] = client
		send(t, client, connects("with " + mqttVersion)[mqttVersion])
		receive(t, client, len(connack))
	}
	testwait.Until(t, "three connections", func() bool {
		return r.Stats().MQTTVersions["5"]+r.Stats().MQTTVersions["3.1"]+r.Stats().MQTTVersions["3.1.1"] == 3
	})
	if got := r.Stats().TLSVersions; got["1.0"] != 1 || got["1.1"] != 0 || got["1.2"] != 1 || got["1.3"] != 1 || got["none"] != 0 {
		t.Errorf("TLS versions: %v", got)
	}
	if got := r.Stats(); got.Protocols["mqtt"] != 3 || len(got.TLSCiphers) != 3 || got.TLSCiphers["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"] != 1 {
		t.Errorf("protocols %v, ciphers %v", got.Protocols, got.TLSCiphers)
	}
	for _, f := range []group.Filter{{TLSVersion: "1.0"}, {TLSCipher: "CBC"}, {MQTTVersion: "3.1"}, {TLSVersion: "1.0", MQTTVersion: "3.1", Protocol: "mqtt"}} {
		total, some := r.Connections(f, math.MaxInt)
		if all := slices.Collect(some); total != 1 || all[0].ClientID != "with 3.1" || all[0].TLSVersion != "1.0" || all[0].TLSCipher == "" || all[0].Protocol != "mqtt" {
			t.Errorf("%+v: %+v", f, all)
		}
	}
	for _, f := range []group.Filter{{TLSVersion: "1.1"}, {TLSVersion: "none"}, {TLSCipher: "RC4"}, {Protocol: "tcp"}, {TLSVersion: "1.0", MQTTVersion: "5"}} {
		if total, _ := r.Connections(f, 1); total != 0 {
			t.Errorf("%+v: %d", f, total)
		}
	}
	clients["3.1"].Close()
	testwait.Until(t, "the end of the old client", func() bool {
		got := r.Stats()
		return got.TLSVersions["1.0"] == 0 && got.TLSCiphers["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"] == 0 && got.Protocols["mqtt"] == 2
	})
}

func TestTheTLSVersionOfAClientMayComeFromALoadBalancer(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"TLSv1": "1.0", "TLSv1.1": "1.1", "TLSv1.3": "1.3", "": "unknown"} {
		e := newEndpoint(t, broker)
		s := settings(MQTT)
		s.Trust = prefixes("127.0.0.0/8")
		r := newRig(t, s, e.addr)
		header := &proxyproto.Header{Version: 2, Command: proxyproto.PROXY, TransportProtocol: proxyproto.TCPv4, SourceAddr: &net.TCPAddr{IP: net.IPv4(203, 0, 113, 9), Port: 1}, DestinationAddr: r.socket.Addr()}
		ssl := append([]byte{1, 0, 0, 0, 1}, 0x21, 0, byte(len(name)))
		if name == "" {
			ssl = ssl[:5]
		}
		must.Succeed(t, header.SetTLVs([]proxyproto.TLV{{Type: proxyproto.PP2_TYPE_SSL, Value: append(ssl, name...)}}))
		var sent bytes.Buffer
		_, err := header.WriteTo(&sent)
		must.Succeed(t, err)
		client := r.dial(t)
		send(t, client, append(sent.Bytes(), connects("dev-7")["5"]...))
		receive(t, client, len(connack))
		testwait.Until(t, "a connection", func() bool { return r.Stats().TLSVersions[want] == 1 })
		if all := r.list("dev-7", 0); len(all) != 1 || all[0].TLSVersion != want {
			t.Errorf("%q: %+v", name, all)
		}
	}
}
