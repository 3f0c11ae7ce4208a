package records

import "time"

const (
	// maxClockSkew is how far ahead the clock of another writer may be.
	maxClockSkew = 24 * time.Hour

	// soon is the remaining time below which a restored record does not wait for the clock to be set.
	soon = 5 * time.Minute
)

// clock makes stamps. It keeps restored stamps that are far ahead of the time apart from the others, because either the time or those
// stamps may be wrong. In the second case, other members would refuse every record that follows them.
type clock struct {
	shared   uint64 // The highest stamp that other members will accept.
	restored uint64 // The highest stamp that was restored.
}

// next returns the stamp of a write that must be later than after.
func (c *clock) next(after uint64, now time.Time) uint64 {
	return max(after+1, c.shared+1, stampAt(now))
}

// observe notes a stamp that was written, received or restored.
func (c *clock) observe(stamp uint64, now time.Time) {
	followsShared := stamp == c.shared+1 // Such a stamp is ahead if the time has been set back.
	if followsShared || !isAhead(stamp, now) {
		c.shared = max(c.shared, stamp)
	}
}

// isBehind reports whether the time is much earlier than that of the restored records.
func (c *clock) isBehind(now time.Time) bool { return isAhead(c.restored, now) }

// admits reports whether the stamp of another member is plausible for a record that is known here with the given stamp, or else 0.
// A restored record that is ahead of the time can be replaced by one that is about as far ahead.
func (c *clock) admits(stamp, known uint64, now time.Time) bool {
	if isAhead(known, now) && !isAhead(stamp, timeOf(c.restored)) {
		return true
	}
	return !isAhead(stamp, now)
}

// endingOnTime returns a restored record. If that had ended when it was saved, or was about to, it does so now too, and not only when the
// time has caught up. Other records keep their times, which are right as soon as the clock is set.
func (c *clock) endingOnTime(r Record, now time.Time) Record {
	if !isAhead(r.Stamp, now) {
		return r
	}
	shifted := func(end time.Time) time.Time {
		left := end.Sub(timeOf(c.restored))
		byClockOfStamp := end.After(timeOf(r.Stamp)) // Otherwise the record was written while the clock was already behind.
		if byClockOfStamp && left < soon {
			return now.Add(left)
		}
		return end
	}
	r.Until, r.Remembered = shifted(r.Until), shifted(r.Remembered)
	return r
}

// ClockStep returns by how much the host's clock has been set forward between two results of [time.Now], or of additions to them. It is 0
// for other times, and for less than a second.
func ClockStep(from, to time.Time) time.Duration {
	byWallClock := to.Round(0).Sub(from.Round(0))
	return (byWallClock - to.Sub(from)).Truncate(time.Second)
}

func isAhead(stamp uint64, now time.Time) bool { return stamp > stampAt(now.Add(maxClockSkew)) }

// stampAt returns the lowest stamp of a write at the given time.
func stampAt(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) << 16 }

func timeOf(stamp uint64) time.Time { return time.UnixMilli(int64(stamp >> 16)) }
