package relay

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// clientHello returns a ClientHello with these extensions.
func clientHello(extensions ...[]byte) hello {
	all := slices.Concat(extensions...)
	body := slices.Concat([]byte{3, 3}, make([]byte, 32), []byte{1, 0xaa, 0, 2, 0x13, 1, 1, 0, byte(len(all) >> 8), byte(len(all))}, all)
	return slices.Concat([]byte{1, 0, byte(len(body) >> 8), byte(len(body))}, body)
}

func TestRecordsAreAsSmallAsAClientAsks(t *testing.T) {
	name := []byte{0, 0, 0, 3, 1, 2, 3}
	fragment := func(code byte) []byte { return []byte{0, 1, 0, 1, code} }
	record := func(n int) []byte { return []byte{0, 28, 0, 2, byte(n >> 8), byte(n)} }
	for what, c := range map[string]struct {
		hello        hello
		tls12, tls13 int
	}{
		"nothing":                  {clientHello(name), defaultPayloadLimit, defaultPayloadLimit},
		"fragments of 512":         {clientHello(name, fragment(1)), 512, 511},
		"fragments of 1024":        {clientHello(fragment(2), name), 1024, 1023},
		"fragments of 2048":        {clientHello(fragment(3)), 2048, 2047},
		"fragments of 4096":        {clientHello(fragment(4)), defaultPayloadLimit, defaultPayloadLimit},
		"records of 64":            {clientHello(record(64)), 64, 63},
		"records of 1000":          {clientHello(name, record(1000)), 1000, 999},
		"records of 16385":         {clientHello(record(16385)), defaultPayloadLimit, defaultPayloadLimit},
		"both":                     {clientHello(fragment(1), record(700)), 512, 511},
		"both, the other smaller":  {clientHello(fragment(2), record(700)), 700, 699},
		"fragments of no size":     {clientHello(fragment(5)), defaultPayloadLimit, defaultPayloadLimit},
		"fragments of code 0":      {clientHello(fragment(0)), defaultPayloadLimit, defaultPayloadLimit},
		"records below the lowest": {clientHello(record(63)), defaultPayloadLimit, defaultPayloadLimit},
		"an empty extension":       {clientHello([]byte{0, 28, 0, 0}, fragment(1)), 512, 511},
		"a truncated extension":    {clientHello([]byte{0, 28, 0, 9, 1}), defaultPayloadLimit, defaultPayloadLimit},
		"no extensions":            {clientHello()[:47], defaultPayloadLimit, defaultPayloadLimit},
		"no hello":                 {nil, defaultPayloadLimit, defaultPayloadLimit},
	} {
		var received hello
		for piece := range slices.Chunk(append(c.hello, "the next message"...), 3) {
			received.add(piece)
		}
		if c.hello == nil {
			received = nil
		}
		if n := received.maxPayload(tls.VersionTLS12, 0); n != c.tls12 {
			t.Errorf("%s: %d bytes in TLS 1.2, want %d", what, n, c.tls12)
		}
		if n := received.maxPayload(tls.VersionTLS13, 0); n != c.tls13 {
			t.Errorf("%s: %d bytes in TLS 1.3, want %d", what, n, c.tls13)
		}
	}
}

// tap keeps what is read.
type tap struct {
	net.Conn
	read bytes.Buffer
}

func (c *tap) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Write(p[:n])
	return n, err
}

// largest returns the size of the largest record, with its header.
func (c *tap) largest() (size int) {
	for b := c.read.Bytes(); len(b) >= 5; {
		n := min(len(b), 5+(int(b[3])<<8|int(b[4])))
		size = max(size, n)
		b = b[n:]
	}
	return size
}

// A device that has a buffer of 4 KiB, and asks for nothing, must understand every record.
func TestRecordsToClientsFitInto4KiBHoweverMuchIsSent(t *testing.T) {
	t.Parallel()
	const early, bulk = 10_000, 4 << 20
	for _, loops := range []int{0, 1} {
		for _, suite := range []uint16{
			tls.TLS_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256,
		} {
			server, client := configs12(t)
			server.CipherSuites = []uint16{suite}
			if suite == tls.TLS_AES_128_GCM_SHA256 {
				server.MaxVersion = tls.VersionTLS13
			}
			client.CipherSuites = server.CipherSuites
			r := newRelay(t, loops)
			stop := running(t, r)
			outer, inner := tcpPair(t)
			outer.SetDeadline(time.Now().Add(patience))
			seen := &tap{Conn: outer}
			device := tls.Client(seen, client)
			received := make(chan error, 1)
			go func() {
				_, err := io.CopyN(io.Discard, device, early+bulk)
				received <- err
			}()
			c, err := NewConn(inner, nil)
			must.Succeed(t, err)
			secure, _, err := r.Handshake(c, server, nil)
			must.Succeed(t, err)
			_, err = secure.Write(make([]byte, early)) // before the relay has it
			must.Succeed(t, err)
			source, far := tcpPair(t)
			u, err := NewConn(far, nil)
			must.Succeed(t, err)
			_, err = r.Add(secure, u, Options{}, func(Result) {})
			must.Succeed(t, err)
			_, err = source.Write(stream(0, 0, bulk))
			must.Succeed(t, err)
			must.Succeed(t, <-received)
			if n := seen.largest(); n > 4096 || n < 4000 {
				t.Errorf("%d loops, %s: the largest record has %d bytes", loops, tls.CipherSuiteName(suite), n)
			}
			outer.Close()
			source.Close()
			stop()
		}
	}
}

func configs12(t *testing.T) (server, client *tls.Config) {
	server = &tls.Config{Certificates: []tls.Certificate{testcert.Untrusted(t)}, MaxVersion: tls.VersionTLS12}
	server.SetSessionTicketKeys([][32]byte{{1}})
	client = &tls.Config{InsecureSkipVerify: true, ServerName: "edge.example", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	return server, client
}
