package relay

import "time"

// How long a silent TLS connection keeps its ciphers.
//
// They are more than half of its memory, and can be derived again. But for a device that sends now and then, deriving and collecting them
// is a tenth of the CPU time. So they are kept while memory is plentiful, and are the first thing to go when it is not.

const (
	// keepCiphersLong covers a keepalive of two minutes. A device that sends more rarely costs little CPU time anyway.
	keepCiphersLong  = int64(150 * time.Second / tick)
	keepCiphersShort = int64(4 * time.Second / tick)

	// cipherMemory is the memory for the ciphers of a pair that has TLS on both sides.
	cipherMemory = 4 << 10
)

// cipherLifetime returns after how many ticks of silence a pair releases its ciphers. It asks for the memory of all pairs, because the
// budget's measurements find new ciphers only after the next garbage collection.
func (r *Relay) cipherLifetime() int64 {
	if r.budget.CanSpare(r.live.Load() * cipherMemory) {
		return keepCiphersLong
	}
	return keepCiphersShort
}

// releaseCiphers releases the ciphers of a pair that has been silent for so many ticks.
func (p *loopPair) releaseCiphers(after int64) {
	if p.at().now-int64(p.lastActive()) < after {
		return
	}
	for i := range p.sides {
		p.sides[i].tls.releaseCiphers()
	}
}

// releaseCiphers does nothing if t is nil, or if crypto/tls handles the records.
func (t *tlsSide) releaseCiphers() {
	if t != nil && t.own != nil {
		t.own.DropKeys()
	}
}
