package records

import "time"

const (
	// maxClockSkew is how far ahead the clock of another writer may be.
	maxClockSkew = 24 * time.Hour

	// shortLifetime is the remaining lifetime below which [clock.adjustExpiry] recomputes a record's expiry.
	shortLifetime = 5 * time.Minute
)

// clock is a hybrid logical clock. It makes the stamps that order the versions of a record. A stamp is Unix milliseconds << 16 | a counter.
//
// Records are shared with other hosts, the gossip members. A member refuses a stamp that is too far ahead: more than maxClockSkew after its
// local time. A record that is restored from an earlier process can have such a stamp, if the host's time was or is wrong. The clock does
// not advance to it, because the other members might then refuse every later write.
type clock struct {
	highest         uint64 // The highest observed stamp that other members will accept.
	highestRestored uint64 // The highest stamp that was restored.
}

// next returns the stamp for a new write. It is higher than the stamp of its predecessor.
func (c *clock) next(predecessor uint64, now time.Time) uint64 {
	return max(predecessor+1, c.highest+1, stampAt(now))
}

// observe advances the clock to a stamp that was written, received or restored, unless that stamp is too far ahead.
func (c *clock) observe(stamp uint64, now time.Time) {
	isNextInSequence := stamp == c.highest+1 // An exception, so that stamps keep rising after the local time has been set back.
	if isNextInSequence || !isTooFarAhead(stamp, now) {
		c.highest = max(c.highest, stamp)
	}
}

// isTooFarBehind reports whether the local time is more than maxClockSkew behind the latest restored record.
func (c *clock) isTooFarBehind(now time.Time) bool { return isTooFarAhead(c.highestRestored, now) }

// admits reports whether to accept a stamp from another member. stored is the stamp of this store's version of the record, or 0.
//
// If the stored stamp is too far ahead, so is every stamp that could replace it. To keep the record replaceable, the new stamp is then
// checked against the highest restored stamp instead of now.
func (c *clock) admits(stamp, stored uint64, now time.Time) bool {
	if isTooFarAhead(stored, now) && !isTooFarAhead(stamp, timeOf(c.highestRestored)) {
		return true
	}
	return !isTooFarAhead(stamp, now)
}

// adjustExpiry lets a restored record expire although the local time has jumped far back. A record has two ends: Until, when it stops
// applying, and Remembered, when it is forgotten. An end that was past or near before the restart is recomputed from now.
//
// For example, a host writes its last record at noon, and restarts with its clock at 1970. A record that had one minute left at noon now
// ends in one minute, and not decades later. A record that had an hour left is unchanged, so that it ends at the right time once the clock
// is set.
func (c *clock) adjustExpiry(r Record, now time.Time) Record {
	if !isTooFarAhead(r.Stamp, now) {
		return r
	}
	shifted := func(end time.Time) time.Time {
		remaining := end.Sub(timeOf(c.highestRestored)) // The highest stamp is the last known time before the restart.
		// A write after the jump can inherit a high stamp from the version that it replaces. Its ends lie before that stamp, because
		// they already follow the local clock.
		endSetBeforeJump := end.After(timeOf(r.Stamp))
		if endSetBeforeJump && remaining < shortLifetime {
			return now.Add(remaining)
		}
		return end
	}
	r.Until, r.Remembered = shifted(r.Until), shifted(r.Remembered)
	return r
}

// ClockStep returns by how much the host's wall clock was set forward (or back, if negative) between two times, in whole seconds. It is 0
// unless both times have a monotonic reading, that is, unless they derive from [time.Now].
func ClockStep(from, to time.Time) time.Duration {
	byWallClock := to.Round(0).Sub(from.Round(0))
	return (byWallClock - to.Sub(from)).Truncate(time.Second)
}

func isTooFarAhead(stamp uint64, now time.Time) bool { return stamp > stampAt(now.Add(maxClockSkew)) }

// stampAt returns the lowest stamp of a write at the given time.
func stampAt(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) << 16 }

func timeOf(stamp uint64) time.Time { return time.UnixMilli(int64(stamp >> 16)) }
