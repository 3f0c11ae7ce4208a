package evict

import (
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// breaker is a circuit breaker for one [fault]: refused logins, missing sessions or failed live moves. It records the outcomes of evicted
// clients, and is open while they show the fault. The eviction then pauses, and only an occasional client is evicted, as a trial. The state
// is derived from the history, so any success can close the breaker. It is safe for concurrent use.
//
// A live move replays the client's old CONNECT, whose credentials may have expired. A renewal is a successful reconnect after such a move
// was rejected (login refused or session missing).
type breaker struct {
	fault fault

	mu           sync.Mutex
	history      history
	failingSince time.Time // When the history began to show failures.
	trials       trialSchedule

	// These matter only for failedMovesFault, where they decide whether a client that cannot move live should reconnect instead.
	refusals     refusalBudget // Limits how many refused clients blameClient may blame.
	lastRecovery time.Time     // When an attempt last succeeded while the breaker was open.
	lastRenewal  time.Time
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

// failingEndpoints returns the endpoints that keep a breaker for missingSessionsFault open.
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

// rescheduleTrial sets the time of the next trial after an attempt that stays out of the history.
//   - If failed is set, a client that already counts as refused was refused again. That postpones the trial.
//   - Otherwise the attempt says nothing about the fault, as when it is unknown whether a client has found its session.
func (b *breaker) rescheduleTrial(failed bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.history.isFailing() {
		b.trials.record(failed, b.fault.policy(), now)
	}
}

// recordAuthWorks notes that the upstream's authentication works, so earlier refusals stop counting as consecutive. The breaker for live
// moves learns that from a successful reconnect, and the breaker for reconnects from a successful live move.
func (b *breaker) recordAuthWorks(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.creditLoginLocked(began)
	b.history.dropFailures(func(f outcome) bool { return f.reason == served.Refused && !f.began.After(began) })
}

// creditLoginLocked adds a successful login to the refusal budget. An open breaker first discards the budget that was saved up. Otherwise
// one login during an outage would let [breaker.blameClient] blame many refused clients, which would then be disconnected.
func (b *breaker) creditLoginLocked(began time.Time) {
	if b.whyOpenLocked(began) != "" {
		b.refusals.discard()
	}
	b.refusals.addLogin(began)
}

// recordRenewal closes the breaker after a renewal, because a pause does not help clients whose credentials have expired.
func (b *breaker) recordRenewal(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = history{lastSuccess: later(b.history.lastSuccess, began)}
	b.refusals.addRenewal(began)
	b.lastRenewal = began
}

// mayNeedRenewal reports whether expired credentials are a likelier cause of an open breaker than a short outage. The caller may then make
// one client reconnect, as a test.
func (b *breaker) mayNeedRenewal(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	const recoveryLifetime, renewalLifetime = minRetryDelay, trialInterval // How long each counts as evidence.
	recoveredLately := now.Sub(b.lastRecovery) < recoveryLifetime
	stillRejects := isRejection(b.whyOpenLocked(now)) && !recoveredLately
	renewedLately := now.Sub(b.lastRenewal) < renewalLifetime
	outlastsShortOutage := now.Sub(b.failingSince) >= reconnectTrialAfter
	return stillRejects && (renewedLately || outlastsShortOutage)
}

// blameClient reports whether the failed live move f is the client's own problem, because another client has succeeded after f began.
// A blamed client's further failures do not count towards the fault, and it has to reconnect if they continue.
func (b *breaker) blameClient(f outcome) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.reason == served.Refused {
		return b.refusals.tryBlame(f.began) // This also requires a later successful login.
	}
	// A success while the breaker was open proves nothing: it may be the end of the outage that caused f.
	beganAfterLastOutage := f.began.After(b.lastRecovery)
	otherSucceededSince := !f.began.After(b.history.lastSuccess)
	return beganAfterLastOutage && otherSucceededSince
}

// beginTrialIfDue reports whether a trial is due. If so, it counts as begun.
func (b *breaker) beginTrialIfDue(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.trials.take(b.fault.policy(), now)
}

// dropFailures forgets the consecutive failures that no longer matter. obsolete is called without the lock, so it may call [DataPath].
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
