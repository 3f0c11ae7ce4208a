package evict

import (
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	minFailures = 5 // So many failures in a row are a fault. Fewer may be the clients' own.
	minMisses   = 3 // The same, if each may cost a session or a connection.
	// maxExcused is how many of the latest maxOutcomes clients may be refused while others are accepted. Beyond that, the destination
	// may know only some users.
	maxExcused  = 36
	maxOutcomes = 2 * maxExcused
	// excusesPerLogin is how many clients with a refused live move one accepted device excuses. A single login during an outage must not
	// cost all clients of a small node.
	excusesPerLogin = 8
	// trialInterval is the time until the first trial that may harm its client.
	trialInterval = 30 * time.Second
)

// fault is something that would make all clients fail. Only clients that try can show that it exists, and that it has gone.
type fault int

const (
	refusesLogins fault = iota // An upstream refuses the clients that reconnect.
	lacksSessions              // An endpoint does not find the sessions of an eviction.
	failsMoves                 // Live moves within an upstream fail, and their clients stay.
)

// terms are all that differs between faults. They follow from what a failure costs.
type terms struct {
	quorum        int           // So many failures in a row show the fault,
	patience      time.Duration // once the first of them is this old.
	wait, maxWait time.Duration // From a failure to the next trial. Each trial that fails doubles it.
	goOn          time.Duration // From a trial that has not failed to the next one.
}

func (f fault) terms() terms {
	return [...]terms{
		refusesLogins: {quorum: minFailures, wait: trialInterval, maxWait: 8 * time.Minute, goOn: time.Second},
		lacksSessions: {quorum: minMisses, wait: trialInterval, maxWait: 8 * time.Minute, goOn: time.Second},
		failsMoves:    {quorum: minFailures, patience: 5 * time.Second, wait: time.Second, maxWait: time.Second},
	}[f]
}

// outcome is how one attempt of a client has ended.
type outcome struct {
	client   uint64    // A client counts once, with its latest outcome. With 0, every attempt counts.
	endpoint string    // It is set if each endpoint is judged separately.
	began    time.Time // An attempt says nothing about the time before.
	reason   string    // Why it has failed, or "".
}

// evidence decides whether a fault exists, and when a client is to test that. A fault exists if a quorum of clients have failed in a row,
// or if most of the latest clients were refused, and more than maxExcused. It is safe for concurrent use.
type evidence struct {
	fault fault

	mu       sync.Mutex
	latest   []outcome // The oldest first.
	failures []outcome // Those that no success has excused, the oldest first.
	since    time.Time // When the present trouble began.
	trials   trials
	excuses  int // How many more refused clients the logins since the latest fault excuse.

	succeeded, loggedIn time.Time // When the latest successful attempt began, and the latest login of any moved client.
	recovered           time.Time // When a success has last interrupted the fault.
	renewed             time.Time // When a client whose live move was rejected has last reconnected.
}

// trials is when a fault is tested. Its JSON is part of the handover state.
type trials struct {
	Next    time.Time `json:"next_trial,omitzero"`
	Running bool      `json:"on_trial,omitempty"` // The next outcome is taken for that of the trial.
	Failed  int       `json:"failed_trials,omitempty"`
}

// verdict is what evidence shows.
type verdict struct {
	endpoints []string // Those that have the fault, if each is judged separately.
	reason    string   // How clients fail. It is empty without a fault.
}

func (v verdict) isFault() bool { return v.reason != "" }

// add takes an outcome. A success excuses the failures before it, and those of attempts that began with it but have taken longer.
func (e *evidence) add(o outcome, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.isInDoubt() {
		e.since = now
	}
	failed := o.reason != ""
	if !failed {
		e.noteSuccess(o, now)
	} else if o.endpoint != "" || o.began.After(e.succeeded) {
		e.failures = appendOutcome(e.failures, o)
	}
	e.latest = appendOutcome(e.latest, o)
	e.trials.conclude(failed, e.fault.terms(), now)
	if !e.isInDoubt() {
		e.trials.Failed = 0
	}
}

// addLogin takes the login of a client that has moved in the other way: live, or by reconnecting. It excuses earlier refusals, and shows
// nothing about other failures.
func (e *evidence) addLogin(began time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.noteLogin(began)
	e.failures = slices.DeleteFunc(e.failures, func(f outcome) bool { return f.reason == served.Refused && !f.began.After(began) })
}

// addRenewal takes the login of a client whose live move was rejected. The nodes only want new logins, as when tokens have expired, so a
// pause would save nobody.
func (e *evidence) addRenewal(began time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.latest, e.failures = nil, nil
	e.noteSuccess(outcome{began: began}, began)
	e.renewed = began
	e.excuses = max(e.excuses, maxOutcomes)
}

// mayNeedRenewal reports whether live moves are still being rejected, and a short outage is not the likely cause.
func (e *evidence) mayNeedRenewal(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	isRecovering := now.Sub(e.recovered) < firstRetry
	stillRejects := isRejection(e.judge(now).reason) && !isRecovering
	renewedLately := now.Sub(e.renewed) < trialInterval
	return stillRejects && (renewedLately || now.Sub(e.since) >= reconnectTrialAfter)
}

// addInconclusive takes an attempt that is no news. If it has failed, it only repeats a known failure, and so saves a trial.
func (e *evidence) addInconclusive(failed bool, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isInDoubt() {
		e.trials.conclude(failed, e.fault.terms(), now)
	}
}

// takeExcuse reports whether a failure is its client's own, because another client has done better since. The end of a fault excuses only
// refusals, of which there can be no more than maxExcused.
func (e *evidence) takeExcuse(f outcome) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if f.reason != served.Refused {
		return f.began.After(e.recovered) && !f.began.After(e.succeeded)
	}
	if e.excuses == 0 || f.began.After(e.loggedIn) {
		return false
	}
	e.excuses--
	return true
}

func (e *evidence) verdict(now time.Time) verdict {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.judge(now)
}

// takeTrial reports whether a trial is due. If so, it counts as begun.
func (e *evidence) takeTrial(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Before(e.trials.Next) {
		return false
	}
	if e.trials.Running { // The client of the previous trial has not even tried to return.
		e.trials.Failed++
	}
	e.trials.Running = true
	e.trials.postpone(e.fault.terms(), now)
	return true
}

// dismiss forgets the failures that no longer matter. obsolete is called without the lock, so it may ask the data path.
func (e *evidence) dismiss(obsolete func(outcome) bool) {
	failures := slices.DeleteFunc(e.unexcused(), func(f outcome) bool { return !obsolete(f) })
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failures = slices.DeleteFunc(e.failures, func(f outcome) bool { return slices.Contains(failures, f) })
}

// clear forgets all outcomes.
func (e *evidence) clear() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.latest, e.failures = nil, nil
}

// unexcused returns the failures that count towards the quorum.
func (e *evidence) unexcused() []outcome {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.failures)
}

// The remaining methods of evidence are called with its lock held.

func (e *evidence) noteLogin(began time.Time) {
	if e.judge(began).isFault() {
		e.excuses = 0
	}
	e.excuses += excusesPerLogin
	e.loggedIn = later(e.loggedIn, began)
}

func (e *evidence) noteSuccess(o outcome, now time.Time) {
	if e.judge(now).isFault() {
		e.recovered = now
	}
	e.succeeded = later(e.succeeded, o.began)
	e.noteLogin(o.began)
	e.failures = slices.DeleteFunc(e.failures, func(f outcome) bool { return f.endpoint == o.endpoint })
}

func (e *evidence) judge(now time.Time) verdict {
	terms := e.fault.terms()
	if terms.patience > 0 && now.Sub(e.since) < terms.patience {
		return verdict{}
	}
	var v verdict
	if e.mostAreRefused() {
		v.reason = served.Refused
	}
	inRow := make(map[string]int)
	for _, f := range e.failures {
		inRow[f.endpoint]++
		if inRow[f.endpoint] == terms.quorum {
			v.endpoints = append(v.endpoints, f.endpoint)
			v.reason = e.failures[len(e.failures)-1].reason
		}
	}
	return v
}

func (e *evidence) isInDoubt() bool { return len(e.failures) > 0 || e.mostAreRefused() }

func (e *evidence) mostAreRefused() bool {
	refused := 0
	for _, o := range e.latest {
		if o.reason == served.Refused {
			refused++
		}
	}
	return refused > maxExcused
}

// conclude plans the next trial after an attempt, which need not have been a trial.
func (t *trials) conclude(failed bool, terms terms, now time.Time) {
	switch {
	case failed && t.Running:
		t.Failed++
		t.postpone(terms, now)
	case failed:
		t.postpone(terms, now)
	case t.Running:
		t.Next = now.Add(terms.goOn)
	}
	t.Running = false
}

func (t *trials) postpone(terms terms, now time.Time) {
	const maxDoublings = 8 // More could overflow.
	t.Next = now.Add(min(terms.wait<<min(t.Failed, maxDoublings), terms.maxWait))
}

// appendOutcome replaces the earlier outcome of a client, and keeps the latest maxOutcomes.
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
