package logins

import (
	"cmp"
	"slices"
	"time"
)

const (
	// Failing clients are too many if they are 1 % of those that are connected, within these bounds.
	minFailing, maxFailing = 10, 100
	// minAttempts is how often the few devices of a small site must have failed together.
	minAttempts = 5
	// retries is how often a doubtful client must fail to count. Devices retry, and scanners move on.
	retries = 3
	// minDoubtful is the number of doubtful clients that must keep retrying at a small site to be taken for its devices.
	minDoubtful = 5
	// recovered is the number of clients that must log in after the latest failure to show that the trouble is over.
	recovered = 10
)

// Sample is what logs know of recent clients. Samples of several listeners may be concatenated.
type Sample []result

type result struct {
	key
	entry
}

// Trouble says that most clients fail.
type Trouble struct {
	Failing, Clients int     // Both are estimates above about a thousand.
	Cause            Failure // The latest failure with the most common cause.
}

// ByEndpoint splits the sample by the addresses of the endpoints.
func (s Sample) ByEndpoint() map[string]Sample {
	parts := make(map[string]Sample)
	for _, r := range s {
		parts[r.endpoint] = append(parts[r.endpoint], r)
	}
	return parts
}

// Trouble reports whether most clients have failed since some moment, and more than a few bad devices explain. connected is the number
// of clients that are being served.
func (s Sample) Trouble(connected int) (t Trouble, found bool) {
	s = s.clients()
	if s.hasRecovered() {
		return t, false
	}
	// Going back in time finds a recent outage, which the successes before it would hide. A device that has been failing for long is
	// at the far end, so it has to outnumber all of them.
	enough, failing, all, end := min(max(connected/100, minFailing), maxFailing), 0, 0, 0
	for i, r := range s {
		if all += r.weight; r.failure == nil {
			continue
		}
		if failing += r.weight; failing >= enough && 2*failing > all {
			end = i + 1
		}
	}
	return s[:end].describe(), end > 0
}

// TroubleOfFew is for a site that has too few devices for [Sample.Trouble]. It reports whether more devices fail than are served.
func (s Sample) TroubleOfFew(connected int) (t Trouble, found bool) {
	s = s.clients()
	certain := slices.DeleteFunc(slices.Clone(s), func(r result) bool { return r.failure != nil && r.failure.Doubtful })
	if len(s)-len(certain) < minDoubtful {
		s = certain
	}
	attempts := 0
	for _, r := range s {
		if r.failure != nil {
			attempts += r.failures
		}
	}
	t = s.describe()
	return t, attempts >= minAttempts && t.Failing > connected && 2*t.Failing > t.Clients && !s.hasRecovered()
}

// MostlyFails reports whether most of the latest few clients have failed.
func (s Sample) MostlyFails() bool {
	s = s.clients()
	t := s[:min(len(s), minFailing-1)].describe()
	return 2*t.Failing > t.Clients
}

// clients returns the latest result of each client that counts, those whose state has changed most recently first.
func (s Sample) clients() Sample {
	latest := make(map[uint64]result, len(s))
	for _, r := range s {
		if other, known := latest[r.client]; known {
			if other.latest.After(r.latest) {
				r, other = other, r
			}
			if r.failure != nil && other.failure != nil { // It fails at several endpoints.
				r.failures += other.failures
				r.since = slices.MinFunc([]time.Time{r.since, other.since}, time.Time.Compare)
			}
		}
		latest[r.client] = r
	}
	out := make(Sample, 0, len(latest))
	for _, r := range latest {
		if r.failure == nil || !r.failure.Doubtful || r.failures >= retries {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b result) int { return cmp.Or(b.since.Compare(a.since), cmp.Compare(a.client, b.client)) })
	return out
}

// hasRecovered reports whether several clients have logged in since the latest failure.
func (s Sample) hasRecovered() bool {
	var failed time.Time
	for _, r := range s {
		if r.failure != nil && r.latest.After(failed) {
			failed = r.latest
		}
	}
	n := 0
	for _, r := range s {
		if r.latest.After(failed) {
			n++
		}
	}
	return n >= recovered
}

// describe counts the clients and finds the most common cause.
func (s Sample) describe() (t Trouble) {
	type cause struct{ reason, remedy string }
	counts, top := make(map[cause]int), 0
	for _, r := range slices.Backward(s) {
		if t.Clients += r.weight; r.failure == nil {
			continue
		}
		t.Failing += r.weight
		c := cause{r.failure.Reason, r.failure.Remedy}
		if counts[c] += r.weight; counts[c] >= top {
			top, t.Cause = counts[c], *r.failure
		}
	}
	return t
}
