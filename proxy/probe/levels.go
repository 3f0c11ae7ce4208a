package probe

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

const (
	// remember311 is how long an endpoint is spared MQTT 5.0, which old brokers log as an error.
	remember311 = 10 * time.Minute
	// remember5 is how long after its last CONNACK of MQTT 5.0 a closed connection is a fault of the endpoint, and no sign of its age.
	remember5 = time.Minute
)

// negotiate connects with the newest version of MQTT that the endpoint speaks.
//
// A full EMQX closes connections just as an old broker does, so it can be mistaken for one. In 3.1.1 it has only one code for being busy,
// evacuating and failing. A failure in 3.1.1 therefore makes the probe start again with 5.0.
func (m MQTT) negotiate(ctx context.Context, addr string) attempt {
	if m.Level != 0 {
		return m.try(ctx, addr, m.Level)
	}
	known := m.Memory.levels.of(addr)
	if known == mqtt.Level311 {
		old := m.try(ctx, addr, mqtt.Level311)
		if old.err != nil {
			m.Memory.levels.forget(addr)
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
		m.Memory.levels.remember(addr, mqtt.Level5, remember5)
	case isDial(first.err): // Another broker may take the address.
		m.Memory.levels.forget(addr)
	}
	return first
}

// fallBack tries 3.1.1 after a first attempt with MQTT 5.0.
func (m MQTT) fallBack(ctx context.Context, addr string, first attempt) attempt {
	old := m.try(ctx, addr, mqtt.Level311)
	switch {
	case old.err == nil:
		m.Memory.levels.remember(addr, mqtt.Level311, remember311)
	case old.answer.rejectsLevel(): // It may speak only 3.1.
		return first
	case errors.Is(old.err, os.ErrDeadlineExceeded) && first.err != nil: // The first attempt may have used up the time.
		return first
	}
	return old
}
