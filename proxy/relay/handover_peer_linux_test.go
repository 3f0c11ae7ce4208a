package relay

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// modelPeer is an outer end of a pair. Its stream is MQTT packets of one size, whose bytes are a function of the offset.
type modelPeer struct {
	t     *testing.T
	other *modelPeer
	fd    int
	rec   *record.State // nil for plain TCP
	work  record.Work
	in    []byte // for reads
	out   []byte // for the socket

	seed   uint64
	header string // of each packet
	size   int    // of each packet
	final  string // what may follow the other's stream

	changes        int    // of keys
	sent, received int    // payload
	extra          []byte // what was received instead of the other's next packet
	finished       bool   // has ended its stream
	shut           bool   // has sent FIN
	over           bool   // the other's stream has ended
	gone           bool   // has reset the connection
}

// at returns n bytes of the stream.
func (p *modelPeer) at(offset, n int) []byte {
	b := bytes.Clone(stream(p.seed, offset, n))
	for packet := offset - offset%p.size; packet < offset+n; packet += p.size {
		for i := range len(p.header) {
			if at := packet + i - offset; at >= 0 && at < n {
				b[at] = p.header[i]
			}
		}
	}
	return b
}

// write adds payload to the stream.
func (p *modelPeer) write(n int) {
	if p.finished || len(p.out) > 4<<20 {
		return
	}
	b := p.at(p.sent, n)
	p.sent += n
	if p.rec != nil {
		p.out = p.rec.Seal(p.out, b)
		return
	}
	p.out = append(p.out, b...)
}

// changeKey changes the key of the stream, and asks for a change of the other's.
func (p *modelPeer) changeKey(ask bool) {
	if p.rec != nil && !p.finished && p.changes < maxAsks {
		p.changes++
		p.out = p.rec.KeyUpdate(p.out, ask)
	}
}

// flush sends at most n bytes, so records come in pieces.
func (p *modelPeer) flush(n int) (progress bool) {
	if p.gone || p.shut {
		return false
	}
	sent, err := writeSome(p.fd, p.out[:min(n, len(p.out))], 0)
	if p.out = p.out[sent:]; err != nil {
		p.out = nil
	}
	if p.finished && len(p.out) == 0 {
		p.shut = true
		rawShutdown(p.fd)
		return true
	}
	return sent > 0
}

// finish ends the stream.
func (p *modelPeer) finish() {
	if p.finished {
		return
	}
	p.finished = true
	if p.rec != nil {
		p.out = p.rec.CloseNotify(p.out)
	}
}

// read receives at most n bytes.
func (p *modelPeer) read(n int) (progress bool) {
	if p.over || p.gone {
		return false
	}
	b := p.in[:n]
	n, err := rawRead(p.fd, b)
	switch {
	case err == unix.EAGAIN:
		return false
	case err != nil, n == 0:
		p.over = true
		return true
	}
	b = b[:n]
	if p.rec != nil {
		b, err = p.rec.Open(nil, b, &p.work)
		if !p.finished {
			p.out = append(p.out, p.work.Reply...)
		}
		p.work.Reply = nil
		if err != nil && err != io.EOF {
			p.t.Error(err)
		}
	}
	p.take(b)
	return true
}

// readAll receives what is on its way after the relay has closed the connection.
func (p *modelPeer) readAll() {
	for !p.over && !p.gone {
		if !p.read(1 << 20) {
			unix.Poll([]unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}}, int(patience/time.Millisecond))
		}
	}
}

// messages returns how many headers of packets were sent.
func (p *modelPeer) messages() uint64 { return uint64((p.sent + p.size - len(p.header)) / p.size) }

func (p *modelPeer) take(b []byte) {
	if len(p.extra) == 0 {
		want, same := p.other.at(p.received, len(b)), 0
		for same < len(b) && b[same] == want[same] {
			same++
		}
		p.received += same
		b = b[same:]
	}
	p.extra = append(p.extra, b...)
	if !bytes.HasPrefix([]byte(p.final), p.extra) || len(p.extra) > 0 && p.received%p.other.size != 0 {
		p.t.Fatalf("after %d bytes came %.40x", p.received, p.extra)
	}
}

func (p *modelPeer) reset() {
	p.gone, p.finished = true, true
	unix.SetsockoptLinger(p.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	p.close()
}

func (p *modelPeer) close() {
	if p.fd >= 0 {
		unix.Close(p.fd)
	}
	p.fd = -1
}

// tlsEnds returns both ends of a TLS connection with a random cipher suite, or nil for plain TCP.
func tlsEnds(t *testing.T, rng *rand.Rand) (inner, outer *record.State) {
	t.Helper()
	random := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		return b
	}
	all := []uint16{
		0, tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256,
		tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
	var err, err2 error
	switch i := rng.IntN(len(all)); {
	case i == 0:
		return nil, nil
	case i <= 3:
		n := 32
		if all[i] == tls.TLS_AES_256_GCM_SHA384 {
			n = 48
		}
		up, down := random(n), random(n)
		inner, err = record.New(record.Secrets{Suite: all[i], Read: up, Write: down})
		outer, err2 = record.New(record.Secrets{Suite: all[i], Read: down, Write: up})
	default:
		s := record.Secrets12{Suite: all[i], Master: random(48), ClientRandom: random(32), ServerRandom: random(32)}
		inner, err = record.New12(s)
		s.Client = true
		outer, err2 = record.New12(s)
	}
	must.Succeed(t, err)
	must.Succeed(t, err2)
	return inner, outer
}
