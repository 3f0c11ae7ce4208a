package relay

import "time"

// This file decides how long an idle TLS connection keeps its ciphers, which are the AEAD objects derived from its secrets.
//
// The ciphers are more than half of the connection's memory, and can be derived again. But for a device that sends now and then, deriving
// and garbage-collecting them is a tenth of the CPU time. So they are kept while memory is plentiful, and released early otherwise.

const (
	// longCipherLifetime covers a keepalive of two minutes. A device that sends more rarely costs little CPU time anyway.
	longCipherLifetime  = int64(150 * time.Second / tick)
	shortCipherLifetime = int64(4 * time.Second / tick)

	// cipherMemory is the memory for the ciphers of a pair that has TLS on both sides.
	cipherMemory = 4 << 10
)

// cipherLifetime returns after how many ticks of silence a pair (a client's connection and its endpoint's) releases its ciphers.
//
// Memory counts as plentiful if the ciphers of all pairs would fit into the spare memory. Existing ciphers are not subtracted, because the
// budget's measurements include new ciphers only after the next garbage collection.
func (r *Relay) cipherLifetime() int64 {
	if r.budget.CanSpare(r.livePairs.Load() * cipherMemory) {
		return longCipherLifetime
	}
	return shortCipherLifetime
}

// releaseCiphers releases the ciphers if the pair has been silent for at least lifetime ticks.
func (p *loopPair) releaseCiphers(lifetime int64) {
	if p.owner().now-int64(p.lastActive()) < lifetime {
		return
	}
	for i := range p.sides {
		p.sides[i].tls.releaseCiphers()
	}
}

// releaseCiphers does nothing if t is nil, or if crypto/tls handles the records.
func (t *tlsSide) releaseCiphers() {
	if t != nil && t.records != nil {
		t.records.DropKeys()
	}
}
