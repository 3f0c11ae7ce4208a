package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Behind a proxy, a provider (hook server) can be replaced by one of another ExHook version while its connection stays open. So
// UNIMPLEMENTED in response to a hook has two possible meanings: the version has changed, or the provider has registered a hook that it
// does not implement. To tell them apart, the provider is rechecked: it gets OnProviderLoaded again, which negotiates the version. The call
// waits for the result. It fails if the version is confirmed, and is sent again otherwise.

// confirmationTime is how long a recheck or a successful call confirms the version. A confirmation must expire, because it may have come
// from one of the last old servers behind the proxy.
const confirmationTime = 10 * time.Second

// versionCheck identifies the recheck that a call waits for after UNIMPLEMENTED. The zero value means that there is none.
type versionCheck struct {
	provider *provider
	sentAs   hook.Version // The version in which the provider got the call.
}

func (v versionCheck) pending() bool { return v.provider != nil }

// needsRecheck reports whether UNIMPLEMENTED for a hook is a reason to recheck the version. The first one always is. Later ones are not
// while the version is confirmed, because a hook that is really not implemented would otherwise cause one recheck after another.
func (s *versionState) needsRecheck(now, recheckedAt time.Time, h hook.Hook, sentAs hook.Version) bool {
	confirmedAgo := min(now.Sub(recheckedAt), now.Sub(s.succeededAt[sentAs]))
	return !s.rechecked[h] || confirmedAgo >= confirmationTime
}

// checkVersion records what the status of a call shows about the provider's version, and starts a recheck if one is needed. It reports
// whether the call may have been sent in the wrong version, in which case no handler has seen it.
func (l *loader) checkVersion(now time.Time, p *provider, need *requirements, sentAs hook.Version, code codes.Code) (mayBeWrong bool) {
	if code == codes.OK {
		p.versions.succeededAt[sentAs] = now
		p.versions.rechecked[need.hook] = false
		return false
	}
	if _, negotiable := l.rules.alternative(need.version); !negotiable || code != codes.Unimplemented {
		return false
	}
	if p.removed || sentAs != p.versions.calledAs(need.version) {
		return true // The provider cannot be rechecked, or another version was negotiated while the call was in flight.
	}
	if p.versions.needsRecheck(now, p.recheckedAt, need.hook, sentAs) {
		l.recheck(p)
	}
	// Rechecks are rate-limited, and another call may have started one. So what counts is whether OnProviderLoaded is in flight.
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
		d.fail(c, c.code, c.text)
	}
}

// resumeAfterVersionCheck sends or fails a call that awaitVersionCheck has queued. It returns false if the version is not known yet.
func (d *dispatcher) resumeAfterVersionCheck(q *callQueue, c *call) bool {
	p := c.versionCheck.provider
	connected := p.ready && !p.removed
	if connected && p.loadState(c.node) == loadInFlight {
		return false
	}
	confirmed := connected && p.loadState(c.node) == loadSucceeded && p.versions.calledAs(c.version) == c.versionCheck.sentAs
	q.remove(c)
	c.versionCheck, c.awaitsRecheck = versionCheck{}, false
	switch {
	case !confirmed:
		d.send(c)
	case d.rules.onFailure[c.hook] == hook.Deny: // The provider has rejected the request, and only this fallback applies to a rejection.
		d.fail(c, c.code, c.text)
	default:
		c.rpc.Fail(c.code, c.text)
	}
	return true
}
