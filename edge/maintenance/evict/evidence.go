package evict

import (
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// minFailures is how many clients must fail in a row to show a fault. Fewer may each have a problem of their own.
	minFailures = 5
	// minMisses is the lower threshold for failures that may each cost a session or a connection.
	minMisses = 3
	// trialInterval is the time until the first trial that may harm its client.
	trialInterval = 30 * time.Second
)

// fault is a problem of the destination that would make all evicted clients fail. Only clients that try can show that it exists, and that
// it has gone. A [breaker] watches for one fault.
type fault int

const (
	refusesLogins fault = iota // An upstream refuses the clients that reconnect.
	lacksSessions              // An endpoint does not find the sessions of an eviction.
	failsMoves                 // Live moves within an upstream fail, and their clients stay.
)

// breakerPolicy says when a breaker opens, and how often it then allows a trial.
type breakerPolicy struct {
	threshold           int           // The number of consecutive failures that opens the breaker.
	openAfter           time.Duration // How long clients must have been failing before it opens.
	backoff, maxBackoff time.Duration // The time from a failure to the next trial. Each failed trial doubles it, up to the maximum.
	afterSuccess        time.Duration // The time to the next trial if one has not failed, but the breaker is still open.
}

// policy returns the settings for a fault, which follow from what a failure costs. A refused login leaves a device offline and a missing
// session loses its messages, so those breakers open at once and allow few trials. After a failed live move the client is still connected,
// so that breaker can wait out a short outage and allow a trial every second.
func (f fault) policy() breakerPolicy {
	return [...]breakerPolicy{
		refusesLogins: {threshold: minFailures, backoff: trialInterval, maxBackoff: 8 * time.Minute, afterSuccess: time.Second},
		lacksSessions: {threshold: minMisses, backoff: trialInterval, maxBackoff: 8 * time.Minute, afterSuccess: time.Second},
		failsMoves:    {threshold: minFailures, openAfter: 5 * time.Second, backoff: time.Second, maxBackoff: time.Second},
	}[f]
}

const (
	// maxRefused is how many of the latest maxOutcomes clients may be refused while others are accepted. If more are, the destination
	// may know only some of the users, although it never refuses many in a row.
	maxRefused  = 36
	maxOutcomes = 2 * maxRefused
)

// outcome is how one attempt of a client has ended. The attempt is a login after a reconnect, or a live move.
type outcome struct {
	client   uint64    // It identifies the client. If it is 0, every attempt counts as that of another client.
	endpoint string    // It is set only for lacksSessions, where each endpoint is judged separately.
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

// addFailure extends the run of consecutive failures, unless an attempt that began no earlier has already succeeded. Failures often take
// longer than successes, so a few dead clients would otherwise seem to fail in a row. A failure at a named endpoint always counts, because
// the success may have been at another one.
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
	refused := 0
	for _, o := range h.recent {
		if o.reason == served.Refused {
			refused++
		}
	}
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

// breaker is a circuit breaker for one [fault]. It records the outcomes of evicted clients, and is open while they show the fault. The
// guard then pauses the eviction, and only an occasional client is evicted, as a trial. The state is not stored but derived from the
// history, so any success can close the breaker, whether or not it was a trial. It is safe for concurrent use.
type breaker struct {
	fault fault

	mu           sync.Mutex
	history      history
	failingSince time.Time // When the history began to show failures.
	trials       trialSchedule

	// These matter only for failsMoves, where they decide whether a client that cannot move live should reconnect instead.
	refusals     refusalBudget
	lastRecovery time.Time // When an attempt last succeeded while the breaker was open.
	lastRenewal  time.Time // See [breaker.recordRenewal].
}

func (b *breaker) isOpen(now time.Time) bool { return b.whyOpen(now) != "" }

// whyOpen returns the reason with which clients fail, or "" if the breaker is closed.
func (b *breaker) whyOpen(now time.Time) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.whyOpenLocked(now)
}

func (b *breaker) whyOpenLocked(now time.Time) string {
	policy := b.fault.policy()
	if policy.openAfter > 0 && now.Sub(b.failingSince) < policy.openAfter {
		return ""
	}
	return b.history.faultReason(policy.threshold)
}

// failingEndpoints returns the endpoints that keep a breaker for lacksSessions open.
func (b *breaker) failingEndpoints() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.history.failingEndpoints(b.fault.policy().threshold)
}

// consecutiveFailures returns a copy of the failures that count towards the threshold.
func (b *breaker) consecutiveFailures() []outcome {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.history.consecutive)
}

// record adds the outcome of an attempt, and schedules the next trial. The backoff starts afresh once no sign of the fault is left.
func (b *breaker) record(o outcome, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.history.isFailing() {
		b.failingSince = now
	}
	if o.failed() {
		b.history.addFailure(o)
	} else {
		b.recordSuccessLocked(o, now)
	}
	b.trials.record(o.failed(), b.fault.policy(), now)
	if !b.history.isFailing() {
		b.trials.Failed = 0
	}
}

func (b *breaker) recordSuccessLocked(o outcome, now time.Time) {
	if b.whyOpenLocked(now) != "" {
		b.lastRecovery = now
	}
	b.creditLoginLocked(o.began)
	b.history.addSuccess(o) // This comes last, because it may close the breaker.
}

// recordInconclusive notes an attempt that does not belong in the history, and only affects the time of the next trial. If it has failed,
// a client has repeated a known failure, which spares another client a trial. Otherwise it has shown nothing about the fault.
func (b *breaker) recordInconclusive(failed bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.history.isFailing() {
		b.trials.record(failed, b.fault.policy(), now)
	}
}

// recordOtherLogin notes a successful login of the kind that this breaker does not watch: a reconnect for failsMoves, or a live move for
// refusesLogins. It shows that authentication works, so earlier refusals stop counting as consecutive. Other failures still count.
func (b *breaker) recordOtherLogin(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.creditLoginLocked(began)
	b.history.dropFailures(func(f outcome) bool { return f.reason == served.Refused && !f.began.After(began) })
}

// creditLoginLocked adds a successful login to the refusal budget. While the breaker is open, what earlier logins have added is discarded,
// because they say nothing about the refusals during an outage.
func (b *breaker) creditLoginLocked(began time.Time) {
	if b.whyOpenLocked(began) != "" {
		b.refusals.discard()
	}
	b.refusals.addLogin(began)
}

// recordRenewal notes a renewal: a client whose live move was rejected has reconnected and was accepted. A live move repeats the client's
// old CONNECT, so the nodes only want fresh credentials, as when tokens have expired. A pause would save nobody, so the breaker closes.
func (b *breaker) recordRenewal(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = history{lastSuccess: later(b.history.lastSuccess, began)}
	b.refusals.addRenewal(began)
	b.lastRenewal = began
}

// mayNeedRenewal reports whether expired credentials are a likelier cause of an open breaker than a short outage. Live moves must still be
// rejected, and either that has lasted for some time, or a renewal has just helped another client.
func (b *breaker) mayNeedRenewal(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isRecovering := now.Sub(b.lastRecovery) < firstRetry
	stillRejects := isRejection(b.whyOpenLocked(now)) && !isRecovering
	renewedLately := now.Sub(b.lastRenewal) < trialInterval
	return stillRejects && (renewedLately || now.Sub(b.failingSince) >= reconnectTrialAfter)
}

// blameClient reports whether a failed live move is the client's own problem, because another client has succeeded since. Blaming a
// refusal spends part of the [refusalBudget]. Any other failure must have begun after the latest recovery, or else the fault explains it.
func (b *breaker) blameClient(f outcome) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.reason == served.Refused {
		return b.refusals.take(f.began)
	}
	return f.began.After(b.lastRecovery) && !f.began.After(b.history.lastSuccess)
}

// takeTrial reports whether a trial is due. If so, it counts as begun.
func (b *breaker) takeTrial(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.trials.take(b.fault.policy(), now)
}

// dropFailures forgets the consecutive failures that no longer matter. obsolete is called without the lock, so it may use the data path.
func (b *breaker) dropFailures(obsolete func(outcome) bool) {
	dropped := slices.DeleteFunc(b.consecutiveFailures(), func(f outcome) bool { return !obsolete(f) })
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history.dropFailures(func(f outcome) bool { return slices.Contains(dropped, f) })
}

// reset closes the breaker by forgetting all outcomes. The schedule of trials stays as it is.
func (b *breaker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = history{lastSuccess: b.history.lastSuccess}
}

// refusalsPerLogin is how much one successful login adds to a [refusalBudget].
const refusalsPerLogin = 8

// refusalBudget limits how many refused live moves are blamed on their clients. An expired token and a failed user database cause the same
// refusal, and only the login of another client tells them apart. A blamed client is disconnected if it keeps failing, so without a limit
// a single login during an outage could cost all clients of a small node their connections.
type refusalBudget struct {
	remaining int
	lastLogin time.Time // When the latest successful login of an evicted client began.
}

func (b *refusalBudget) addLogin(began time.Time) {
	b.remaining += refusalsPerLogin
	b.lastLogin = later(b.lastLogin, began)
}

// addRenewal adds the login of a client whose live move was rejected. That shows that such clients can reconnect, so the budget covers
// at least as many as a [history] holds.
func (b *refusalBudget) addRenewal(began time.Time) {
	b.addLogin(began)
	b.remaining = max(b.remaining, maxOutcomes)
}

func (b *refusalBudget) discard() { b.remaining = 0 }

// take reports whether a refused attempt may be blamed on its client, and if so deducts it. An attempt that began after the latest login
// may not, because an outage may have started in between.
func (b *refusalBudget) take(began time.Time) bool {
	if b.remaining == 0 || began.After(b.lastLogin) {
		return false
	}
	b.remaining--
	return true
}

// trialSchedule decides when an open [breaker] allows a trial, in which one client is evicted to test whether the fault has gone. A trial
// may harm its client, so failed ones cause an exponential backoff. Its JSON is part of the handover state.
type trialSchedule struct {
	Next    time.Time `json:"next_trial,omitzero"`
	Running bool      `json:"on_trial,omitempty"` // A trial has begun. The next outcome of any client counts as its result.
	Failed  int       `json:"failed_trials,omitempty"`
}

// take begins a trial if one is due, and reports whether it has. If the previous trial still has no result, it counts as failed, because
// its client has not even tried to return.
func (s *trialSchedule) take(policy breakerPolicy, now time.Time) bool {
	if now.Before(s.Next) {
		return false
	}
	s.backOff(policy, now)
	s.Running = true
	return true
}

// record schedules the next trial after an attempt. Every failure postpones it, even outside a trial, because it shows as well as a trial
// would that the fault persists.
func (s *trialSchedule) record(failed bool, policy breakerPolicy, now time.Time) {
	if failed {
		s.backOff(policy, now)
	} else if s.Running {
		s.Next = now.Add(policy.afterSuccess)
	}
	s.Running = false
}

// backOff counts a running trial as failed, and postpones the next one.
func (s *trialSchedule) backOff(policy breakerPolicy, now time.Time) {
	const maxDoublings = 8 // More could overflow.
	if s.Running {
		s.Failed++
	}
	s.Next = now.Add(min(policy.backoff<<min(s.Failed, maxDoublings), policy.maxBackoff))
}
