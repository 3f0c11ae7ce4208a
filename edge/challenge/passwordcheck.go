package challenge

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/probe"
)

// A challenge is a login with a wrong password. An endpoint that accepts it may have failed to load its authentication hook, but the site
// may also allow anonymous clients. So the endpoint is withheld from new clients only if another endpoint, a witness, provably checks
// passwords. The proof has three steps: the witness refuses a challenge, admits a device, and refuses a final challenge.
//
// A round challenges all endpoints of an upstream. It is needed whenever results are to be compared, because an old result may come from
// a time when all hook servers were away.

const (
	// maxRepeatPause limits the pause between two rounds. It is long because EMQX throttles its log to one failed login a minute, so
	// frequent challenges would crowd out the failed logins of devices.
	maxRepeatPause = 5 * time.Minute
	// maxRetryPause limits the pause after a challenge that got no answer. It is shorter, because such a challenge is no failed login.
	maxRetryPause = 30 * time.Second
	// hookTimeout is a little less than the 5 s after which EMQX by default gives up on a hook server, and refuses the client. A refusal
	// that takes so long has the same reason code as that of a wrong password, but the password has probably not been checked.
	hookTimeout = 4 * time.Second
)

// Findings is what the challenges have shown about an endpoint. An upgrade hands it over, so its format must stay compatible.
type Findings struct {
	Accepts  bool `json:"accepts,omitempty"`  // It has accepted its latest challenge, or is withheld for an earlier one.
	Witness  bool `json:"witness,omitempty"`  // It provably checks passwords.
	Withheld bool `json:"withheld,omitempty"` // It accepts the challenge, and another endpoint is a witness.
}

// endpoint is the state of one endpoint in a [passwordCheck].
type endpoint struct {
	Findings
	status balancer.EndpointStatus

	// proofStart is the time after which a device's login counts for the proof: normally that of the first refusal. It is zero if the
	// proof has not begun.
	proofStart time.Time
	// isFinalChallenge means that the challenge in flight was sent after the device's login, so a refusal completes the proof.
	isFinalChallenge bool
	sentAt           time.Time // When the latest challenge was sent.

	due, inFlight bool
	isNew         bool    // It is new or has returned, and has not answered a challenge since.
	unanswered    bool    // The latest challenge got no answer, so it is sent again.
	retry         backoff // It spaces those attempts.
}

// lacksOnlyLogin reports whether the endpoint has taken the first step of the proof, and waits for the second.
func (e *endpoint) lacksOnlyLogin() bool {
	return !e.proofStart.IsZero() && !e.hasAdmittedSinceRefusal()
}

// hasAdmittedSinceRefusal reports whether the second step of the proof is done. The login must have begun after the refusal, because a
// login that was already under way may have passed the hook before the node lost its hook server.
//
// A backup never takes this step. It may belong to a standby cluster that demands passwords while the primary cluster allows anonymous
// clients. As a witness, that backup would keep the healthy primary endpoints withheld for good after their first outage.
func (e *endpoint) hasAdmittedSinceRefusal() bool {
	return !e.status.Backup && !e.proofStart.IsZero() && e.status.AdmittedAt.After(e.proofStart)
}

// passwordCheck decides which endpoints of one upstream to withhold from new clients. It does no I/O: startDue says whom to challenge, and
// recordResult takes the results.
type passwordCheck struct {
	endpoints       map[string]*endpoint // By address.
	needsExtraRound bool                 // One more round follows, even if no endpoint is withheld.
	roundBackoff    backoff
}

// setEndpoints takes the current endpoints of the pool. An endpoint is challenged if it is new, has returned or has another node. The end
// of a drain counts as a return, because without an active health check the pool does not notice that a drained node restarts.
//
// The findings stay with the address, because another node name usually means only that the operator has edited the `node` key.
func (pc *passwordCheck) setEndpoints(all []balancer.EndpointStatus) {
	if awaitsDiscovery := len(all) == 0 && pc.any(isInherited); awaitsDiscovery { // The pool of a renamed upstream may still be empty.
		pc.updateWithheld()
		return
	}
	before := pc.endpoints
	pc.endpoints = make(map[string]*endpoint, len(all))
	for _, status := range all {
		e, known := before[status.Address]
		switch {
		case known && isInherited(e): // Its findings stay valid, and it has no earlier status to compare.
		case !known:
			e = &endpoint{due: true, isNew: true}
		case e.status.Node != status.Node, !e.status.UpSince.Equal(status.UpSince), e.status.Drained && !status.Drained:
			e.due, e.isNew, e.retry = true, true, backoff{}
		}
		e.status = status
		e.Witness = e.Witness && !status.Backup // A reload can turn a witness into a backup.
		pc.endpoints[status.Address] = e
	}
	pc.updateWithheld()
}

// hooksLost begins a round, because some node has reported that it lacks its hooks. Which endpoint belongs to that node does not matter.
func (pc *passwordCheck) hooksLost(now time.Time) {
	pc.beginRound()
	pc.roundBackoff.restart(now)
}

// hooksStillMissing asks for a round, but only after the current pause, because EMQX may retry loading its hooks every two seconds.
func (pc *passwordCheck) hooksStillMissing() { pc.needsExtraRound = true }

// hooksLoaded begins a round if a node's new hooks can change the result: the node may have been withheld, or may become a witness. EMQX
// installs the hooks a moment after it has loaded them, so a second round follows.
func (pc *passwordCheck) hooksLoaded(now time.Time) {
	if pc.any(accepts) {
		pc.beginRound()
		pc.roundBackoff.restart(now)
		pc.needsExtraRound = true
	}
}

func (pc *passwordCheck) beginRound() {
	for _, e := range pc.endpoints {
		e.due = true
	}
}

// startDue returns the endpoints that are to be challenged now. The caller must pass the result of each to recordResult.
func (pc *passwordCheck) startDue(now time.Time) (due []*endpoint) {
	isReadyForFinalChallenge := func(e *endpoint) bool { return e.status.Up && !e.inFlight && e.hasAdmittedSinceRefusal() }
	mayBeReleased := func(e *endpoint) bool { return e.Withheld && e.status.Up } // One that is down is challenged when it returns.
	wantsRepetition := pc.needsExtraRound || pc.any(mayBeReleased)
	switch {
	case !pc.any(isWitness) && pc.any(isReadyForFinalChallenge):
		// Send the third step of the proof. Its result makes a witness or restarts the proof, so this case does not repeat.
		pc.beginRound()
		pc.roundBackoff.restart(now)
	case wantsRepetition && pc.roundBackoff.isDue(now):
		pc.beginRound()
		pc.roundBackoff.wait(now, maxRepeatPause)
		pc.needsExtraRound = false
	}
	for _, e := range pc.endpoints {
		isDue := e.due || e.unanswered && e.retry.isDue(now)
		if isDue && e.status.Up && !e.inFlight {
			e.due, e.inFlight, e.sentAt = false, true, now
			e.isFinalChallenge = e.hasAdmittedSinceRefusal()
			due = append(due, e)
		}
	}
	return due
}

func (pc *passwordCheck) recordResult(e *endpoint, result probe.ChallengeResult, now time.Time) {
	e.unanswered = result == probe.ChallengeUnanswered
	proofTimedOut := result == probe.ChallengeRefused && e.isFinalChallenge && now.Sub(e.sentAt) >= hookTimeout
	if e.unanswered || proofTimedOut {
		e.retry.wait(now, maxRetryPause)
	} else {
		e.retry = backoff{}
	}
	switch {
	case result == probe.ChallengeAccepted:
		isNewSuspect := e.isNew || !pc.any(accepts) // Otherwise a known acceptance has already led to a round.
		if isNewSuspect {
			// The others' results may predate the hook servers' password checks.
			pc.challengeOthers()
		}
		e.Accepts, e.Witness, e.proofStart = true, false, time.Time{}
	case proofTimedOut:
		// The hook server may have gone again just after the device's login. The proof begins anew, with a login after the pause.
		e.proofStart = e.retry.next
	case result == probe.ChallengeRefused:
		e.Accepts, e.Witness = false, e.Witness || e.isFinalChallenge
		if e.proofStart.IsZero() {
			e.proofStart = now
		}
	default: // The challenge was unanswered, or failed for an unrelated reason such as a banned address.
		// Keep the decisions (Withheld, Witness), but drop earlier results, so that they lead to no new one.
		e.proofStart = time.Time{}
		e.Accepts = e.Withheld // Without Accepts, updateWithheld would release the endpoint.
	}
	e.inFlight, e.isNew = false, e.isNew && e.unanswered
	pc.updateWithheld()
}

// challengeOthers gets a current result from each endpoint for which none is on its way.
func (pc *passwordCheck) challengeOthers() {
	for _, e := range pc.endpoints {
		e.due = e.due || !e.inFlight
	}
}

func (pc *passwordCheck) updateWithheld() {
	// Proofs are kept only while they are needed. A refusal from last week must not combine with one of today, when the node may refuse
	// everybody.
	if !pc.any(accepts) {
		for _, e := range pc.endpoints {
			e.Witness, e.isFinalChallenge, e.proofStart = false, false, time.Time{}
		}
	}
	hasWitness := pc.any(isWitness)
	for _, e := range pc.endpoints {
		switch {
		case !e.Accepts || !hasWitness:
			e.Withheld = false
		case !e.inFlight && !e.due: // Otherwise its result of this round may yet be a refusal.
			e.Withheld = true
		}
	}
}

// awaitingLogin returns the addresses of the endpoints that need a device's login to become the first witness. The pool's policy may never
// send them a device: it may prefer the node that has returned without hooks, which is the emptiest, and it avoids nodes that refuse
// logins.
func (pc *passwordCheck) awaitingLogin() (addrs []string) {
	if pc.any(isWitness) {
		return nil
	}
	for addr, e := range pc.endpoints {
		if e.lacksOnlyLogin() {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

func (pc *passwordCheck) any(condition func(*endpoint) bool) bool {
	for _, e := range pc.endpoints {
		if condition(e) {
			return true
		}
	}
	return false
}

// isInherited reports whether an endpoint is known only from the previous process, or from another upstream; see [State.findingsFor].
func isInherited(e *endpoint) bool { return e.status.Address == "" }

func accepts(e *endpoint) bool    { return e.Accepts }
func isWitness(e *endpoint) bool  { return e.Witness }
func isWithheld(e *endpoint) bool { return e.Withheld }
