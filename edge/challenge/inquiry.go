package challenge

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// maxRepeatPause limits the pause between two rounds. EMQX logs one failed login a minute, so most of its lines are left for devices.
	maxRepeatPause = 5 * time.Minute
	// maxRetryPause limits the pause after a challenge that got no answer. It is shorter, because such a challenge is no failed login.
	maxRetryPause = 30 * time.Second
	// hookTimeout is a little less than the 5 s after which EMQX by default gives up on a hook server, and refuses the client. A refusal
	// that takes so long has the same reason code as that of a wrong password, but the password has probably not been checked.
	hookTimeout = 4 * time.Second
)

// Findings is what the challenges have shown about an endpoint. An upgrade hands it over, so its format must stay compatible.
type Findings struct {
	Accepts  bool `json:"accepts,omitempty"`  // It has accepted its latest challenge.
	Witness  bool `json:"witness,omitempty"`  // It provably checks passwords.
	Withheld bool `json:"withheld,omitempty"` // It accepts the challenge, and another endpoint is a witness.
}

// endpoint is the state of one endpoint in an inquiry.
type endpoint struct {
	Findings
	status balancer.EndpointStatus

	// refusedAt is the time of the first refusal in the proof of a witness. It is zero if the proof has not begun.
	refusedAt time.Time
	// proving means that the challenge in flight was sent after the device's login, so a refusal completes the proof.
	proving bool
	sentAt  time.Time // When the latest challenge was sent.

	due, inFlight bool
	arrived       bool    // It is new or has returned, and has not answered a challenge since.
	unanswered    bool    // The latest challenge got no answer, so it is sent again.
	retry         backoff // It spaces those attempts.
}

// lacksOnlyLogin reports whether the endpoint has taken the first step of the proof, and waits for the second.
func (e *endpoint) lacksOnlyLogin() bool {
	return !e.refusedAt.IsZero() && !e.hasAdmittedSinceRefusal()
}

// hasAdmittedSinceRefusal reports whether the second step of the proof is done. The login must have begun after the refusal, because a
// login that was already under way may have passed the hook before the node lost its hook server.
//
// A backup never takes this step. It may belong to a standby cluster that demands passwords while the primary cluster allows anonymous
// clients. As a witness, that backup would keep the healthy primary endpoints withheld for good after their first outage.
func (e *endpoint) hasAdmittedSinceRefusal() bool {
	return !e.status.Backup && !e.refusedAt.IsZero() && e.status.AdmittedAt.After(e.refusedAt)
}

// inquiry applies the rule of this package to one upstream. It does no I/O: start says whom to challenge, and record takes the results.
//
// A round challenges all endpoints of the upstream. It is needed whenever results are to be compared, because an old result may come from
// a time when all hook servers were away.
type inquiry struct {
	endpoints map[string]*endpoint // By address.
	roundOwed bool                 // One more round follows, even if no endpoint is withheld.
	rounds    backoff
}

// update takes the current endpoints of the pool. An endpoint is challenged if it is new, has returned or has another node. The end of a
// drain counts as a return, because without an active health check the pool does not notice that a drained node restarts.
//
// The findings stay with the address, because another node name usually means only that the operator has edited the `node` key.
func (q *inquiry) update(all []balancer.EndpointStatus) {
	if awaitsDiscovery := len(all) == 0 && q.any(isInherited); awaitsDiscovery { // The pool of a renamed upstream may still be empty.
		q.judge()
		return
	}
	before := q.endpoints
	q.endpoints = make(map[string]*endpoint, len(all))
	for _, status := range all {
		e, known := before[status.Address]
		switch {
		case known && isInherited(e):
		case !known:
			e = &endpoint{due: true, arrived: true}
		case e.status.Node != status.Node, !e.status.UpSince.Equal(status.UpSince), e.status.Drained && !status.Drained:
			e.due, e.arrived, e.retry = true, true, backoff{}
		}
		e.status = status
		e.Witness = e.Witness && !status.Backup // A reload can turn a witness into a backup.
		q.endpoints[status.Address] = e
	}
	q.judge()
}

// hooksLost begins a round, because some node has reported that it lacks its hooks. Which endpoint belongs to that node does not matter.
func (q *inquiry) hooksLost(now time.Time) {
	q.beginRound()
	q.rounds.restart(now)
}

// hooksStillMissing asks for a round after the current pause. A node can repeat a failed load every two seconds.
func (q *inquiry) hooksStillMissing() { q.roundOwed = true }

// hooksLoaded begins a round if the load can change the result: the node may have been withheld, or may be the first with hooks. EMQX
// installs the hooks a moment after it has loaded them, so a second round follows.
func (q *inquiry) hooksLoaded(now time.Time) {
	if q.any(accepts) {
		q.beginRound()
		q.rounds.restart(now)
		q.roundOwed = true
	}
}

func (q *inquiry) beginRound() {
	for _, e := range q.endpoints {
		e.due = true
	}
}

// start returns the endpoints that are to be challenged now. The caller must pass the result of each to record.
func (q *inquiry) start(now time.Time) (due []*endpoint) {
	canProve := func(e *endpoint) bool { return e.status.Up && !e.inFlight && e.hasAdmittedSinceRefusal() }
	mayBeReleased := func(e *endpoint) bool { return e.Withheld && e.status.Up } // One that is down is challenged when it returns.
	wantsRepetition := q.roundOwed || q.any(mayBeReleased)
	switch {
	case !q.any(isWitness) && q.any(canProve):
		q.beginRound()
		q.rounds.restart(now)
	case wantsRepetition && q.rounds.isDue(now):
		q.beginRound()
		q.rounds.wait(now, maxRepeatPause)
		q.roundOwed = false
	}
	for _, e := range q.endpoints {
		isDue := e.due || e.unanswered && e.retry.isDue(now)
		if isDue && e.status.Up && !e.inFlight {
			e.due, e.inFlight, e.sentAt = false, true, now
			e.proving = e.hasAdmittedSinceRefusal()
			due = append(due, e)
		}
	}
	return due
}

// record takes the result of a challenge.
func (q *inquiry) record(e *endpoint, result probe.ChallengeResult, now time.Time) {
	e.unanswered = result == probe.ChallengeUnanswered
	proofTimedOut := result == probe.ChallengeRefused && e.proving && now.Sub(e.sentAt) >= hookTimeout
	if e.unanswered || proofTimedOut {
		e.retry.wait(now, maxRetryPause)
	} else {
		e.retry = backoff{}
	}
	switch {
	case result == probe.ChallengeAccepted:
		if e.arrived || !q.any(accepts) { // The hook servers may have begun to check passwords since the others were challenged.
			q.challengeOthers()
		}
		e.Accepts, e.Witness, e.refusedAt = true, false, time.Time{}
	case proofTimedOut:
		// The hook server may have gone again just after the device's login. The proof begins anew, with a login after the pause.
		e.refusedAt = e.retry.next
	case result == probe.ChallengeRefused:
		e.Accepts, e.Witness = false, e.Witness || e.proving
		if e.refusedAt.IsZero() {
			e.refusedAt = now
		}
	default:
		// Such a result releases no endpoint, and leaves a witness its proof. But it must not contribute to a new decision.
		e.Accepts, e.refusedAt = e.Withheld, time.Time{}
	}
	e.inFlight, e.arrived = false, e.arrived && e.unanswered
	q.judge()
}

// challengeOthers gets a current result from each endpoint for which none is on its way.
func (q *inquiry) challengeOthers() {
	for _, e := range q.endpoints {
		e.due = e.due || !e.inFlight
	}
}

// judge decides which endpoints are withheld.
func (q *inquiry) judge() {
	// Proofs are kept only while they are needed. A refusal from last week must not combine with one of today, when the node may refuse
	// everybody.
	if !q.any(accepts) {
		for _, e := range q.endpoints {
			e.Witness, e.proving, e.refusedAt = false, false, time.Time{}
		}
	}
	hasWitness := q.any(isWitness)
	for _, e := range q.endpoints {
		switch {
		case !e.Accepts || !hasWitness:
			e.Withheld = false
		case !e.inFlight && !e.due: // Otherwise its result of this round may yet be a refusal.
			e.Withheld = true
		}
	}
}

// awaitingLogin returns the addresses of the endpoints that need a device's login to become the first witness. The pool's policy may never
// send them a device: a node that has returned without hooks is the emptiest, and a node that refuses wrong passwords loses its turns.
func (q *inquiry) awaitingLogin() (addrs []string) {
	if q.any(isWitness) {
		return nil
	}
	for addr, e := range q.endpoints {
		if e.lacksOnlyLogin() {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

func (q *inquiry) any(condition func(*endpoint) bool) bool {
	for _, e := range q.endpoints {
		if condition(e) {
			return true
		}
	}
	return false
}

// isInherited reports whether an endpoint is known only from the previous process, or from another upstream.
func isInherited(e *endpoint) bool { return e.status.Address == "" }

func accepts(e *endpoint) bool    { return e.Accepts }
func isWitness(e *endpoint) bool  { return e.Witness }
func isWithheld(e *endpoint) bool { return e.Withheld }
