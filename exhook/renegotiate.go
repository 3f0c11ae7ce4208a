package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// If a provider (hook server) answers a hook's gRPC call with UNIMPLEMENTED, there are two possible causes:
//   - The provider has registered a hook that it does not implement.
//   - The provider is behind a proxy, and was replaced by a server for another ExHook version while the connection stayed open.
//
// To tell them apart, mqedge "rechecks" the provider: it repeats the "load" (OnProviderLoaded), which negotiates the version. The hook's
// call waits meanwhile. If the version is unchanged, the call fails. Otherwise it is sent again.

// confirmationTime is how long the provider's version is trusted after a recheck or a successful call. It is limited because the servers
// behind a proxy may be replaced one by one, and an old server may have answered.
const confirmationTime = 10 * time.Second

// versionCheck identifies the recheck that a call waits for after UNIMPLEMENTED. The zero value means that there is none.
type versionCheck struct {
	provider    *provider
	sentVersion hook.Version // The version in which the provider got the call.
}

func (v versionCheck) pending() bool { return v.provider != nil }

// needsRecheck reports whether to recheck the version after hook h got UNIMPLEMENTED. A hook's first failure always causes a recheck. Later
// failures do so only if the version was not confirmed within confirmationTime. Otherwise a hook that is really not implemented would
// cause endless rechecks.
func (s *versionState) needsRecheck(now, recheckedAt time.Time, h hook.Hook, sentVersion hook.Version) bool {
	confirmedAgo := min(now.Sub(recheckedAt), now.Sub(s.succeededAt[sentVersion]))
	return !s.rechecked[h] || confirmedAgo >= confirmationTime
}

// suspectWrongVersion reports whether a call may have been sent in the wrong version, in which case no handler has seen it. It records
// what the call's status shows about the provider's version, and starts a recheck if one is needed.
func (l *loader) suspectWrongVersion(now time.Time, p *provider, need *requirements, sentVersion hook.Version, code codes.Code) bool {
	if code == codes.OK {
		p.versions.succeededAt[sentVersion] = now
		p.versions.rechecked[need.hook] = false
		return false
	}
	if _, negotiable := l.rules.compatibleVersion(need.version); !negotiable || code != codes.Unimplemented {
		return false
	}
	if p.removed || sentVersion != p.versions.negotiatedFor(need.version) {
		return true // The provider cannot be rechecked, or another version was negotiated while the call was in flight.
	}
	if p.versions.needsRecheck(now, p.recheckedAt, need.hook, sentVersion) {
		l.recheck(p)
	}
	// The call waits only if a recheck is running. l.recheck may have skipped it (a rate limit), or another call may have started it.
	if p.loadState(need.node) != loadInFlight {
		return false
	}
	p.versions.rechecked[need.hook] = true
	return true
}

// awaitVersionCheck queues a call until the provider's version is known. The call fails if the queue is full.
func (d *dispatcher) awaitVersionCheck(c *call, check versionCheck) {
	c.versionCheck, c.awaitsRecheck = check, true
	if !d.enqueue(c) {
		d.failOrFallBack(c, c.code, c.text)
	}
}

// resumeAfterVersionCheck sends or fails a call that awaitVersionCheck has queued. It returns false if the version is not known yet.
func (d *dispatcher) resumeAfterVersionCheck(q *callQueue, c *call) bool {
	p := c.versionCheck.provider
	connected := p.ready && !p.removed
	if connected && p.loadState(c.node) == loadInFlight {
		return false
	}
	confirmed := connected && p.loadState(c.node) == loadSucceeded && p.versions.negotiatedFor(c.version) == c.versionCheck.sentVersion
	q.remove(c)
	c.versionCheck, c.awaitsRecheck = versionCheck{}, false
	switch {
	case !confirmed:
		d.dispatch(c)
	case d.rules.onFailure[c.hook] == hook.Deny: // The hook is not implemented. Of the fallback responses, only "deny" applies.
		d.failOrFallBack(c, c.code, c.text)
	default:
		c.rpc.Fail(c.code, c.text)
	}
	return true
}
