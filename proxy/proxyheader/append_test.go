package proxyheader

import (
	"bufio"
	"bytes"
	"net"
	"net/netip"
	"testing"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAHeaderIsWrittenAsTheLibraryWritesIt(t *testing.T) {
	for _, addresses := range [][2]string{
		{"192.0.2.1:1", "127.0.0.1:65535"},
		{"[2001:db8::1]:40000", "[::1]:1883"},
		{"192.0.2.1:40000", "[2001:db8::1]:1883"},
		{"[fe80::1%eth0]:40000", "[fe80::2%eth0]:1883"},
	} {
		source, destination := sameFamily(netip.MustParseAddrPort(addresses[0]), netip.MustParseAddrPort(addresses[1]))
		for version := byte(1); version <= 2; version++ {
			theirs := proxyproto.HeaderProxyFromAddrs(version, net.TCPAddrFromAddrPort(source), net.TCPAddrFromAddrPort(destination))
			ours := appendHeaderV1(nil, source, destination)
			if version == 2 {
				tlvs := []proxyproto.TLV{{Type: proxyproto.PP2_TYPE_AUTHORITY, Value: []byte("mqtt.example")}}
				must.Succeed(t, theirs.SetTLVs(tlvs))
				ours = appendHeaderV2(nil, source, destination, &TLS{ServerName: "mqtt.example"})
			}
			if want := must.Value(theirs.Format())(t); !bytes.Equal(ours, want) && addresses[0][1] != 'f' { // a zone means nothing elsewhere; the library writes it
				t.Errorf("%v, v%d: %q, the library %q", addresses, version, ours, want)
			}
			h, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(ours)))
			if err != nil || h.SourceAddr.(*net.TCPAddr).Port != int(source.Port()) {
				t.Errorf("%v, v%d: %q reads as %+v, %v", addresses, version, ours, h, err)
			}
		}
	}
}

func TestTheExtensionsForTLSAreWrittenAsTheLibraryWritesThem(t *testing.T) {
	text := func(kind proxyproto.PP2Type, value string) proxyproto.TLV {
		return proxyproto.TLV{Type: kind, Value: []byte(value)}
	}
	version, cipher := text(proxyproto.PP2_SUBTYPE_SSL_VERSION, "TLSv1.3"), text(proxyproto.PP2_SUBTYPE_SSL_CIPHER, "TLS_AES_128_GCM_SHA256")
	const withTLS, withCertificate = 0b001, 0b111
	for verified, ssl := range map[bool]tlvparse.PP2SSL{
		false: {Client: withTLS, Verify: 1, TLV: []proxyproto.TLV{version, cipher}},
		true:  {Client: withCertificate, TLV: []proxyproto.TLV{version, cipher, text(proxyproto.PP2_SUBTYPE_SSL_CN, "device")}},
	} {
		names := TLS{ALPN: "mqtt", ServerName: "edge", Version: "TLSv1.3", Cipher: "TLS_AES_128_GCM_SHA256", CommonName: "dev\nice", Verified: verified}
		tlvs := []proxyproto.TLV{text(proxyproto.PP2_TYPE_ALPN, "mqtt"), text(proxyproto.PP2_TYPE_AUTHORITY, "edge"), must.Value(ssl.Marshal())(t)}
		if got, want := names.appendTLVs(nil), must.Value(proxyproto.JoinTLVs(tlvs))(t); !bytes.Equal(got, want) {
			t.Errorf("verified %v: the extensions are %q, want %q", verified, got, want)
		}
	}
}

func TestAHeaderCostsNoAllocation(t *testing.T) {
	source, destination := netip.MustParseAddrPort("192.0.2.1:40000"), netip.MustParseAddrPort("127.0.0.1:1883")
	names := &TLS{ALPN: "mqtt", ServerName: "mqtt.example", Version: "TLSv1.3", Cipher: "TLS_AES_128_GCM_SHA256", CommonName: "a", Verified: true}
	scratch := make([]byte, 0, 256)
	if n := testing.AllocsPerRun(100, func() {
		appendHeaderV1(scratch, source, destination)
		appendHeaderV2(scratch, source, destination, names)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
