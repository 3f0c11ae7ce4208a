package balancer

import "time"

// translationTTL is how long a [Translation] is cached, because the endpoint may get another version or configuration.
const translationTTL = 10 * time.Minute

// Translation says whether an endpoint accepts translated clients. These are MQTT 3 clients that mqedge presents as MQTT 5 clients, so that
// it can later move them to another node without a reconnect. Only the endpoint's CONNACK tells; a close or a timeout proves nothing.
type Translation int64

const (
	Untried      Translation = 0  // Nothing is known.
	Translated   Translation = 1  // The endpoint has accepted a translated client.
	Untranslated Translation = -1 // The endpoint has refused MQTT 5, or has set a Server Keep Alive, which MQTT 3 cannot convey.
)

// Translation returns the value of the latest SetTranslation, or Untried if that has expired or the endpoint has been down since.
func (l *Lease) Translation() Translation {
	e := l.endpoint
	setAt := e.translationCache.Load()
	if setAt == 0 {
		return Untried
	}
	result := Translated
	if setAt < 0 {
		result = Untranslated
		setAt = -setAt
	}
	wasDownSince := setAt < e.upAt.Load()
	if wasDownSince {
		return Untried
	}
	if age := e.pool.now() - time.Duration(setAt); age > translationTTL {
		return Untried
	}
	return result
}

// SetTranslation caches what the endpoint's CONNACK has shown. One atomic holds both values: the current time, multiplied by t.
func (l *Lease) SetTranslation(t Translation) {
	l.endpoint.translationCache.Store(int64(t) * timestamp(l.endpoint.pool.now()))
}
