package evict

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	maxOutcomes = 72 // The size of the sliding window.
	// maxRefused limits the refusals in that window. A destination that knows only some of the users still accepts a client now and then,
	// so counting consecutive failures would miss its fault.
	maxRefused = maxOutcomes / 2
)

// outcome is how one attempt of a client has ended. The attempt is a login after a reconnect, or a live move.
type outcome struct {
	client   uint64    // Identifies the client, so that its attempts count once. With 0, each attempt counts.
	endpoint string    // Set only by the breaker for missing sessions, which counts per endpoint.
	began    time.Time // When the attempt began. Attempts may finish in a different order.
	reason   string    // Why the attempt has failed, or "" if it has succeeded.
}

func (o outcome) failed() bool { return o.reason != "" }

// history holds the outcomes by which a [breaker] decides. Both lists have the oldest outcome first.
type history struct {
	recent      []outcome // A sliding window of successes and failures.
	consecutive []outcome // The failures since the latest success. Outcomes that name an endpoint are consecutive for that endpoint.
	lastSuccess time.Time // When the latest successful attempt began.
}

// addSuccess ends the run of consecutive failures.
func (h *history) addSuccess(o outcome) {
	h.recent = appendOutcome(h.recent, o)
	h.lastSuccess = later(h.lastSuccess, o.began)
	h.dropFailures(func(f outcome) bool { return f.endpoint == o.endpoint })
}

// addFailure extends the run of consecutive failures, unless an attempt that began no earlier has already succeeded. Attempts run
// concurrently, so failures that merely finish after that success would otherwise seem to come in a row. A failure at a named endpoint
// always counts, because the success may have been at another one.
func (h *history) addFailure(o outcome) {
	h.recent = appendOutcome(h.recent, o)
	if o.endpoint != "" || o.began.After(h.lastSuccess) {
		h.consecutive = appendOutcome(h.consecutive, o)
	}
}

// dropFailures removes the matching failures from the consecutive ones. They stay in the sliding window.
func (h *history) dropFailures(matches func(outcome) bool) {
	h.consecutive = slices.DeleteFunc(h.consecutive, matches)
}

// isFailing reports whether there is any sign of a fault, even if it is too little to open a breaker.
func (h *history) isFailing() bool { return len(h.consecutive) > 0 || h.mostAreRefused() }

// faultReason returns how clients fail if the outcomes show a fault, or else "". They show one if threshold clients have failed in a row,
// or if most of the recent clients were refused.
func (h *history) faultReason(threshold int) string {
	switch {
	case len(h.failingEndpoints(threshold)) > 0:
		return h.consecutive[len(h.consecutive)-1].reason
	case h.mostAreRefused():
		return served.Refused
	}
	return ""
}

// failingEndpoints returns the endpoints with at least threshold consecutive failures. Failures without an endpoint all count for "".
func (h *history) failingEndpoints(threshold int) (endpoints []string) {
	counts := make(map[string]int)
	for _, f := range h.consecutive {
		counts[f.endpoint]++
		if counts[f.endpoint] == threshold {
			endpoints = append(endpoints, f.endpoint)
		}
	}
	return endpoints
}

// mostAreRefused reports whether refusals fill more than half of a full window.
func (h *history) mostAreRefused() bool {
	refused := slicesx.Count(h.recent, func(o outcome) bool { return o.reason == served.Refused })
	return refused > maxRefused
}

// appendOutcome adds an outcome to a list, and keeps the latest maxOutcomes. It removes the earlier outcome of the same client, so that a
// few clients that keep trying do not look like a fault.
func appendOutcome(list []outcome, o outcome) []outcome {
	list = slices.DeleteFunc(list, func(earlier outcome) bool { return o.client != 0 && earlier.client == o.client })
	excess := max(len(list)+1-maxOutcomes, 0)
	return append(slices.Delete(list, 0, excess), o)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
