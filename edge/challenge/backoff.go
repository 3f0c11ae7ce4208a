package challenge

import "time"

// firstPause is the time until the first repetition of a challenge.
const firstPause = 2 * time.Second

// backoff spaces the repetitions of a challenge. The zero value is due at once, and then pauses for firstPause.
type backoff struct {
	pause time.Duration
	next  time.Time
}

func (b *backoff) isDue(now time.Time) bool { return !now.Before(b.next) }

// wait begins the next pause, which is twice as long as the previous one, up to a limit.
func (b *backoff) wait(now time.Time, limit time.Duration) {
	b.pause = min(max(2*b.pause, firstPause), limit)
	b.next = now.Add(b.pause)
}

// restart begins again with the first pause.
func (b *backoff) restart(now time.Time) {
	*b = backoff{pause: firstPause, next: now.Add(firstPause)}
}
