package admit

import "time"

// bucket is a token bucket. Instead of a count of tokens it stores the time when it will be full again, and taking a token postpones that
// time by one interval. So there are no fractions of tokens to round, and an unused bucket needs no refilling.
type bucket struct {
	interval time.Duration // the time in which one token is added
	size     int           // tokens in a full bucket
	fullAt   time.Time
}

// take takes a token, and reports whether there was one.
func (b *bucket) take(now time.Time) bool {
	if now.Before(b.next()) {
		return false
	}
	if b.fullAt.Before(now) {
		b.fullAt = now
	}
	b.fullAt = b.fullAt.Add(b.interval)
	return true
}

// next returns when the next token is available; it may be in the past.
func (b *bucket) next() time.Time {
	return b.fullAt.Add(b.interval - time.Duration(b.size)*b.interval)
}

// tokens returns the number of available tokens.
func (b *bucket) tokens(now time.Time) int {
	missing := max(b.fullAt.Sub(now), 0)
	return b.size - int((missing+b.interval-1)/b.interval)
}

// newBucket returns a bucket with the given number of tokens, at most size.
func newBucket(perSecond, size, tokens int, now time.Time) bucket {
	b := bucket{interval: (time.Second + time.Duration(perSecond) - 1) / time.Duration(perSecond), size: size}
	b.fullAt = now.Add(time.Duration(size-min(tokens, size)) * b.interval)
	return b
}
