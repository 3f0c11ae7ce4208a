package records

import "time"

const (
	// maxClockSkew is how far ahead the clock of another writer may be.
	maxClockSkew = 24 * time.Hour

	// endsSoon is the remaining lifetime below which [clock.rebaseIfEnding] moves a record's end to the local clock.
	endsSoon = 5 * time.Minute
)

// clock is the hybrid logical clock that makes the stamps by which records are ordered. "Ahead" means more than maxClockSkew ahead of the
// local time. A restored stamp (one that an earlier process saved) may be ahead, because either it or the local time is wrong. Such a stamp
// does not advance the clock, or other members might refuse every later write.
type clock struct {
	shared   uint64 // The highest observed stamp that other members will accept.
	restored uint64 // The highest stamp that was restored.
}

// next returns the stamp of a write that must be later than after.
func (c *clock) next(after uint64, now time.Time) uint64 {
	return max(after+1, c.shared+1, stampAt(now))
}

// observe notes a stamp that was written, received or restored.
func (c *clock) observe(stamp uint64, now time.Time) {
	isNextInSequence := stamp == c.shared+1 // Stamps must keep rising even if the local time has been set back.
	if isNextInSequence || !isAhead(stamp, now) {
		c.shared = max(c.shared, stamp)
	}
}

// isBehind reports whether the local time is more than maxClockSkew behind the latest restored record.
func (c *clock) isBehind(now time.Time) bool { return isAhead(c.restored, now) }

// admits reports whether a stamp from another member is plausible. stored is the stamp of this store's version of the record, or 0.
// A stamp may be ahead only if the stored stamp is ahead too, and then by at most maxClockSkew beyond the latest restored stamp.
func (c *clock) admits(stamp, stored uint64, now time.Time) bool {
	if isAhead(stored, now) && !isAhead(stamp, timeOf(c.restored)) {
		return true
	}
	return !isAhead(stamp, now)
}

// rebaseIfEnding adjusts a restored record whose stamp is ahead, because it would otherwise last until the local time has caught up. An end
// that was past or near at the latest restored stamp keeps that distance from now. Later ends stay, and are right once the clock is set.
func (c *clock) rebaseIfEnding(r Record, now time.Time) Record {
	if !isAhead(r.Stamp, now) {
		return r
	}
	shifted := func(end time.Time) time.Time {
		remaining := end.Sub(timeOf(c.restored))
		sameClockAsStamp := end.After(timeOf(r.Stamp)) // Otherwise the record was written while the clock was already behind.
		if sameClockAsStamp && remaining < endsSoon {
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

func isAhead(stamp uint64, now time.Time) bool { return stamp > stampAt(now.Add(maxClockSkew)) }

// stampAt returns the lowest stamp of a write at the given time.
func stampAt(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) << 16 }

func timeOf(stamp uint64) time.Time { return time.UnixMilli(int64(stamp >> 16)) }
