package balancer

import "time"

// translationMemory is how long a [Translation] is remembered. The endpoint may get another version or configuration.
const translationMemory = 10 * time.Minute

// Translation is what a login has shown about whether an endpoint treats older clients alike when they are translated to MQTT 5.
type Translation int64

const (
	Untried      Translation = 0
	Translated   Translation = 1
	Untranslated Translation = -1
)

// Translation returns what was last found out about the endpoint, unless that was long ago or before it was down.
func (l *Lease) Translation() Translation {
	at, found := l.node.translation.Load(), Translated
	if at < 0 {
		at, found = -at, Untranslated
	}
	if at == 0 || at < l.node.upAt.Load() || l.node.pool.now()-time.Duration(at) > translationMemory {
		return Untried
	}
	return found
}

// SetTranslation remembers what a login has shown.
func (l *Lease) SetTranslation(t Translation) {
	l.node.translation.Store(int64(t) * max(int64(l.node.pool.now()), 1))
}
