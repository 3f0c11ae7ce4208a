package relay

import (
	"crypto/tls"
	"io"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// BenchmarkBulk sends 64 MiB to a client, whose decryption is not part of it, in the records for devices and in large
// ones.
func BenchmarkBulk(b *testing.B) {
	const size = 64 << 20
	for _, v := range benchVariants[2:] {
		for name, limit := range map[string]int{"small": defaultPayloadLimit, "large": record.MaxPayload} {
			b.Run(v.name+"/"+name, func(b *testing.B) {
				r := newRelay(b, v.loops)
				defer running(b, r)()
				near, c := benchEnd(b, r, v, true)
				near.(*TLS).rec.LimitPayload(limit)
				source, far := tcpPair(b)
				u, err := NewConn(far, nil)
				must.Succeed(b, err)
				_, err = r.Add(near, u, Options{}, func(Result) {})
				must.Succeed(b, err)
				b.SetBytes(size)
				buf, from := make([]byte, size), c.(*tls.Conn).NetConn()
				for b.Loop() {
					go source.Write(buf)
					if _, err := io.CopyN(io.Discard, struct{ io.Reader }{from}, size); err != nil {
						b.Fatal(err)
					}
				}
				c.Close()
				source.Close()
			})
		}
	}
}
