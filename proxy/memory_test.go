package proxy

import (
	"crypto/tls"
	"net/netip"
	"testing"
	"unsafe"
)

func TestAConnectionStaysSmall(t *testing.T) {
	// The size class above it would cost every connection another 16 bytes.
	if n := unsafe.Sizeof(conn{}); n > 192 {
		t.Errorf("a connection takes %d bytes", n)
	}
	if n := unsafe.Sizeof(clientExtra{}); n > 128 {
		t.Errorf("a connection with a certificate or a PROXY header takes %d bytes more", n)
	}
	if n := unsafe.Sizeof(endpointExtra{}); n > 16 {
		t.Errorf("a connection with a source address takes %d bytes more", n)
	}
}

func TestTheNameOfACipherCostsNoAllocation(t *testing.T) {
	if n := testing.AllocsPerRun(100, func() { cipherName(tls.TLS_AES_128_GCM_SHA256) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
	if name := cipherName(tls.TLS_AES_128_GCM_SHA256); name != "TLS_AES_128_GCM_SHA256" {
		t.Errorf("got %s", name)
	}
	if name := cipherName(0xabcd); name != "0XABCD" {
		t.Errorf("an unknown one is %s", name)
	}
}

func TestConnectionsShareWhatTheyKnowOfTLSUntilOneKnowsMore(t *testing.T) {
	var shared tlsExtras
	peer := netip.MustParseAddrPort("192.0.2.1:1")
	a, b := newClient(peer), newClient(peer)
	for _, c := range []*client{&a, &b} {
		c.setTLS(tlsInfo{version: tls.VersionTLS13, serverName: "edge.test"}, nil, &shared)
	}
	if a.extra != b.extra {
		t.Error("each has its own")
	}
	a.editExtra().proxyHeaderAddr = peer
	if b.extra.proxyHeaderAddr.IsValid() || a.tls().serverName != "edge.test" {
		t.Errorf("got %+v and %+v", a.extra, b.extra)
	}
	b.setTLS(tlsInfo{version: tls.VersionTLS13, serverName: "edge.test", clientCN: "device"}, nil, &shared)
	if c := newClient(peer); c.commonName() != "" || b.commonName() != "device" {
		t.Errorf("got %+v", b.extra)
	}
}
