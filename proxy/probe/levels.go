package probe

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file finds out whether a broker speaks MQTT 5.0 or only 3.1.1.

const (
	autoLevel = 0 // The MQTT.Level that lets the probe choose.

	// level311TTL is how long an endpoint that has needed MQTT 3.1.1 is probed with that version. This spares old brokers from logging an
	// error for each attempt with 5.0.
	level311TTL = 10 * time.Minute
	// level5TTL is how long a CONNACK of MQTT 5.0 proves that the endpoint speaks 5.0. In that time, a closed connection counts as a
	// failure, and causes no fallback to 3.1.1.
	level5TTL = time.Minute
)

// tryMQTTVersions probes with MQTT 5.0, and falls back to 3.1.1 if the endpoint does not seem to speak 5.0. It caches the level that works
// in m.Memory, for later probes.
//
// 3.1.1 may be cached by mistake, because an EMQX at its connection limit closes connections just as an old broker does. The mistake
// matters when a probe fails: only 5.0 has separate codes for a busy, an evacuating and a failing node. So after a failure with the cached
// 3.1.1, the probe tries 5.0 again.
func (m MQTT) tryMQTTVersions(ctx context.Context, addr string) attempt {
	if m.Level != autoLevel {
		return m.try(ctx, addr, m.Level)
	}
	cachedLevel := m.Memory.levels.get(addr)
	if cachedLevel == mqtt.Level311 {
		with311 := m.try(ctx, addr, mqtt.Level311)
		if with311.err != nil {
			m.Memory.levels.delete(addr)
		}
		if with311.err == nil || isDialError(with311.err) || errors.Is(with311.err, os.ErrDeadlineExceeded) {
			return with311 // After a dial error or a timeout, 5.0 is unlikely to do better.
		}
	}
	with5 := m.try(ctx, addr, mqtt.Level5)
	closedLikeOldBroker := !with5.endpointParsedRequest && isClosed(with5.err) && cachedLevel != mqtt.Level5
	switch {
	case with5.response.rejectsLevel(), closedLikeOldBroker:
		return m.fallBack(ctx, addr, with5)
	case with5.response.level == mqtt.Level5:
		m.Memory.levels.set(addr, mqtt.Level5, level5TTL)
	case isDialError(with5.err): // The broker may be replaced by one with another version.
		m.Memory.levels.delete(addr)
	}
	return with5
}

// fallBack tries 3.1.1 after an attempt with MQTT 5.0, and returns the more informative of the two attempts.
func (m MQTT) fallBack(ctx context.Context, addr string, with5 attempt) attempt {
	with311 := m.try(ctx, addr, mqtt.Level311)
	switch {
	case with311.err == nil:
		m.Memory.levels.set(addr, mqtt.Level311, level311TTL)
	case with311.response.rejectsLevel(): // The endpoint may speak only 3.1.
		return with5
	case errors.Is(with311.err, os.ErrDeadlineExceeded) && with5.err != nil: // The first attempt may have used up the time.
		return with5
	}
	return with311
}
