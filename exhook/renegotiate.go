package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Behind a proxy, a provider can be replaced by one of another version while its connection stays. So a hook that is answered with
// UNIMPLEMENTED causes a recheck, and is sent again unless that confirms the version.

// confirmationTime is how long a recheck or a successful call confirms the version. The provider may have registered a hook that it does
// not implement, but the confirmation may also have come from one of the last old servers behind the proxy.
const confirmationTime = 10 * time.Second

// doubt is a provider that may no longer have a version.
type doubt struct {
	provider *provider
	version  hook.Version
}

// renegotiates takes the status of a call that was sent in a version, and reports whether that version is outdated or being rechecked.
func (l *loader) renegotiates(now time.Time, p *provider, need *requirements, sentAs hook.Version, code codes.Code) bool {
	if code == codes.OK {
		p.succeededAt[sentAs] = now
		p.doubted[need.hook] = false
		return false
	}
	if _, negotiable := l.rules.alternative(need.version); !negotiable || code != codes.Unimplemented {
		return false
	}
	if p.removed || sentAs != p.calledAs(need.version) {
		return true
	}
	confirmedAgo := min(now.Sub(p.recheckedAt), now.Sub(p.succeededAt[sentAs]))
	if !p.doubted[need.hook] || confirmedAgo >= confirmationTime {
		l.recheck(p)
	}
	if p.loadState(need.node) != asked {
		return false
	}
	p.doubted[need.hook] = true
	return true
}

// awaitVersion queues a call until a doubt is resolved.
func (d *dispatcher) awaitVersion(c *call, about doubt) {
	c.doubt, c.rechecking = about, true
	if !d.enqueue(c) {
		d.fail(c, c.code, c.text)
	}
}

// resumeDoubted sends or fails a call of awaitVersion. It returns false if the version is not known yet.
func (d *dispatcher) resumeDoubted(q *callQueue, c *call) bool {
	p := c.doubt.provider
	connected := p.ready && !p.removed
	if connected && p.loadState(c.node) == asked {
		return false
	}
	confirmed := connected && p.loadState(c.node) == answered && p.calledAs(c.version) == c.doubt.version
	q.remove(c)
	c.doubt, c.rechecking = doubt{}, false
	switch {
	case !confirmed:
		d.send(c)
	case d.rules.onFailure[c.hook] == hook.Deny: // As for any status that blames the request.
		d.fail(c, c.code, c.text)
	default:
		c.rpc.Fail(c.code, c.text)
	}
	return true
}
