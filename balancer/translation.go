package balancer

import "time"

// translationMemory is how long a [Translation] is remembered. The endpoint may get another version or configuration.
const translationMemory = 10 * time.Minute

// Translation is what an endpoint has stated in a CONNACK about whether it treats older clients alike when they are translated to MQTT 5.
// A close, a timeout or a refusal for another reason states nothing about that.
type Translation int64

const (
	Untried      Translation = 0  // The endpoint has stated nothing.
	Translated   Translation = 1  // It has accepted a translated client.
	Untranslated Translation = -1 // It has refused the protocol version, or has set its own keepalive.
)

// Translation returns what was last found out about the endpoint, unless that was long ago or before it was down.
func (l *Lease) Translation() Translation {
	at, found := l.endpoint.translation.Load(), Translated
	if at < 0 {
		at, found = -at, Untranslated
	}
	if at == 0 || at < l.endpoint.upAt.Load() || l.endpoint.pool.now()-time.Duration(at) > translationMemory {
		return Untried
	}
	return found
}

// SetTranslation remembers what the endpoint has stated.
func (l *Lease) SetTranslation(t Translation) {
	l.endpoint.translation.Store(int64(t) * max(int64(l.endpoint.pool.now()), 1))
}
