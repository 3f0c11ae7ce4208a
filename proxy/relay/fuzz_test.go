package relay

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// sampleHello has each extension that is read here.
func sampleHello() hello {
	return clientHello(
		[]byte("\x00\x00\x00\x06\x00\x04\x00\x00\x01a"),    // server_name
		[]byte("\x00\x10\x00\x07\x00\x05\x04mqtt"),         // application_layer_protocol_negotiation
		[]byte("\x00\x2b\x00\x05\x04\x03\x04\x03\x03"),     // supported_versions
		[]byte("\x00\x01\x00\x01\x01"),                     // max_fragment_length
		[]byte("\x00\x1c\x00\x02\x00\x40"),                 // record_size_limit
		[]byte("\x00\x0b\x00\x02\x01\x00\x00\x17\x00\x00"), // ec_point_formats and extended_master_secret
	)
}

func FuzzHello(f *testing.F) {
	f.Add([]byte(sampleHello()))
	testfuzz.Fuzz(f, func(t *testing.T, message []byte) {
		h := hello(message)
		_, names := Offers(message)
		for _, name := range append(names, ServerName(message)) {
			if !bytes.Contains(message, []byte(name)) {
				t.Errorf("the name %q is not a part of the message", name)
			}
		}
		if size := h.askedSize(); size < minRecordSize || size > record.MaxPayload {
			t.Errorf("the client is taken to ask for records of %d bytes", size)
		}
		if random := h.random(); random != nil && len(random) != 32 {
			t.Errorf("the random has %d bytes", len(random))
		}
		h.suite()
		h.acceptsFragments()
	})
}

// FuzzTLSInterceptor checks what watches the records of a handshake on their way to crypto/tls.
func FuzzTLSInterceptor(f *testing.F) {
	message := []byte(sampleHello())
	header := []byte{typeHandshake, 3, 1, 0, byte(len(message))}
	const laterRecords = "\x14\x03\x03\x00\x01\x01" + "\x17\x03\x03\x00\x00" + "\x17\x03\x03\x00\x04data"
	f.Add(slices.Concat(header, message, []byte(laterRecords)), uint8(200))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte, readSize uint8) {
		watch := func(pieces ...[]byte) *tlsInterceptor {
			seen := &tlsInterceptor{pendingSwitch: new(deferredSwitch)}
			buffer := make([]byte, int(readSize)+1)
			for _, piece := range pieces {
				for len(piece) > 0 {
					n := seen.read(buffer, piece)
					if n == 0 || !bytes.Equal(buffer[:n], piece[:n]) {
						t.Fatalf("crypto/tls gets %x of %x", buffer[:n], piece)
					}
					piece = piece[n:]
				}
			}
			return seen
		}
		whole := watch(stream)
		for _, pieces := range testfuzz.Splits(stream) {
			if split := watch(pieces...); !reflect.DeepEqual(split, whole) {
				t.Fatalf("in pieces %+v, whole %+v", split, whole)
			}
		}
	})
}
