package balancer

import "time"

// translationTTL is how long a [Translation] is cached, because the endpoint may get another version or configuration.
const translationTTL = 10 * time.Minute

// Translation says whether an endpoint can serve MQTT 3 clients whose packets mqedge translates to MQTT 5, which live moves need. Only a
// CONNACK shows that. A close, a timeout or a refusal for another reason does not.
type Translation int64

const (
	Untried      Translation = 0  // Nothing is known.
	Translated   Translation = 1  // The endpoint has accepted a translated client.
	Untranslated Translation = -1 // It has refused MQTT 5, or has set its own keepalive, which an MQTT 3 client cannot be told.
)

// Translation returns the value of the latest SetTranslation, or Untried if that has expired or the endpoint has been down since.
func (l *Lease) Translation() Translation {
	e := l.endpoint
	setAt := e.translation.Load()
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

// SetTranslation caches what the endpoint's CONNACK has shown. It stores the current time, with t as its sign.
func (l *Lease) SetTranslation(t Translation) {
	l.endpoint.translation.Store(int64(t) * timestamp(l.endpoint.pool.now()))
}
