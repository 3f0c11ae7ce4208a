package probe

import (
	"context"
	"errors"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

const (
	// remember311 is how long an endpoint is spared MQTT 5.0, which old brokers log as an error.
	remember311 = 10 * time.Minute
	// remember5 is how long after its last CONNACK of MQTT 5.0 a closed connection is a fault of the endpoint, and no sign of its age.
	remember5 = time.Minute
)

// Levels remembers which version of MQTT the endpoints speak. The zero value is ready to use, and nil remembers nothing. It is safe for
// concurrent use.
type Levels struct {
	mu    sync.Mutex
	known map[string]knownLevel // by address
	swept time.Time
}

type knownLevel struct {
	level byte
	until time.Time
}

// of returns the level of an endpoint, or 0 if it is not known.
func (l *Levels) of(addr string) byte {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.known[addr]; time.Now().Before(k.until) {
		return k.level
	}
	return 0
}

func (l *Levels) remember(addr string, level byte, period time.Duration) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.known == nil {
		l.known = make(map[string]knownLevel)
	}
	if now.Sub(l.swept) > remember311 { // Addresses change, and nobody reports which are gone.
		maps.DeleteFunc(l.known, func(_ string, k knownLevel) bool { return !now.Before(k.until) })
		l.swept = now
	}
	l.known[addr] = knownLevel{level, now.Add(period)}
}

func (l *Levels) forget(addr string) { l.remember(addr, 0, 0) }

// negotiate connects with the newest version of MQTT that the endpoint speaks.
//
// A full EMQX closes connections just as an old broker does, so it can be mistaken for one. In 3.1.1 it has only one code for being busy,
// evacuating and failing. A failure in 3.1.1 therefore makes the probe start again with 5.0.
func (m MQTT) negotiate(ctx context.Context, addr string) attempt {
	if m.Level != 0 {
		return m.try(ctx, addr, m.Level)
	}
	known := m.Levels.of(addr)
	if known == mqtt.Level311 {
		old := m.try(ctx, addr, mqtt.Level311)
		if old.err != nil {
			m.Levels.forget(addr)
		}
		if old.err == nil || isDial(old.err) || errors.Is(old.err, os.ErrDeadlineExceeded) {
			return old
		}
	}
	first := m.try(ctx, addr, mqtt.Level5)
	switch {
	case first.answer.rejectsLevel(), !first.parsed && isClosed(first.err) && known != mqtt.Level5:
		return m.fallBack(ctx, addr, first)
	case first.answer.level == mqtt.Level5:
		m.Levels.remember(addr, mqtt.Level5, remember5)
	case isDial(first.err): // Another broker may take the address.
		m.Levels.forget(addr)
	}
	return first
}

// fallBack tries 3.1.1 after a first attempt with MQTT 5.0.
func (m MQTT) fallBack(ctx context.Context, addr string, first attempt) attempt {
	old := m.try(ctx, addr, mqtt.Level311)
	switch {
	case old.err == nil:
		m.Levels.remember(addr, mqtt.Level311, remember311)
	case old.answer.rejectsLevel(): // It may speak only 3.1.
		return first
	case errors.Is(old.err, os.ErrDeadlineExceeded) && first.err != nil: // The first attempt may have used up the time.
		return first
	}
	return old
}
