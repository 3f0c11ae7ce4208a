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
	e := l.endpoint
	statedAt := e.translation.Load()
	if statedAt == 0 {
		return Untried
	}
	stated := Translated
	if statedAt < 0 {
		stated = Untranslated
		statedAt = -statedAt
	}
	wasDownSince := statedAt < e.upAt.Load()
	if wasDownSince {
		return Untried
	}
	if age := e.pool.now() - time.Duration(statedAt); age > translationMemory {
		return Untried
	}
	return stated
}

// SetTranslation remembers what the endpoint has stated.
func (l *Lease) SetTranslation(t Translation) {
	l.endpoint.translation.Store(int64(t) * timestamp(l.endpoint.pool.now()))
}
