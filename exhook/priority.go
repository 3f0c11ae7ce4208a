package exhook

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
)

// When the providers (hook servers) are overloaded, EMQX's hook calls wait in queues, and a call that waits too long expires. This file
// decides which calls are sent first, so that as many devices as possible can log in.

// priority names the queue in which a call waits. [servingOrder] says which queue goes first.
type priority uint8

const (
	prioritySession priority = iota // The hooks between the authentication and the CONNACK, such as session.created.
	priorityAuthorize
	priorityAuthenticate
	priorityConnect
	priorityLateLogin // See lateLogins.
	priorityPublish
	priorityEvent        // The other hooks that EMQX waits for.
	priorityNotification // Calls that mqedge has answered itself (early_ack), and delivers later.
	priorityNonHook      // Calls that are not hooks. A provider's concurrency limit does not apply to them.

	numPriorities
)

// servingOrder returns the priorities in the order in which their calls are sent.
//
// One login makes several hook calls. If its authentication expires, the device is refused. If another call expires, the CONNACK is only
// delayed by that call's timeout. So priorityAuthenticate normally goes before prioritySession.
//
// But if a CONNACK waits for several other hooks, their timeouts could add up until the device gives up. sessionQueueFirst is then set, to
// finish the logins that have begun.
func servingOrder(sessionQueueFirst bool) [numPriorities]priority {
	var all [numPriorities]priority
	for p := range numPriorities {
		all[p] = p
	}
	if !sessionQueueFirst {
		all[0], all[1], all[2] = priorityAuthorize, priorityAuthenticate, prioritySession
	}
	return all
}

// connackAwaitsSeveralHooks reports whether a CONNACK waits for more than one hook besides the authentication.
func (s *providerSet) connackAwaitsSeveralHooks() bool {
	registered := 0
	for _, h := range []hook.Hook{hook.ClientConnect, hook.SessionCreated, hook.ClientConnected, hook.ClientConnack} {
		if slices.ContainsFunc(s.all, func(p *provider) bool { return p.registers(h) }) {
			registered++
		}
	}
	return registered > 1
}

func (p *provider) registers(h hook.Hook) bool {
	var noTopic []byte
	return slices.ContainsFunc(p.wantedHooks[:], func(i *hook.Interest) bool { return i.Wants(h, noTopic) })
}

func priorityOf(h hook.Hook) priority {
	switch h {
	case hook.SessionCreated, hook.SessionResumed, hook.SessionDiscarded, hook.SessionTakenover, hook.ClientConnected, hook.ClientConnack:
		return prioritySession
	case hook.ClientAuthorize:
		return priorityAuthorize
	case hook.ClientAuthenticate:
		return priorityAuthenticate
	case hook.ClientConnect:
		return priorityConnect
	case hook.MessagePublish, hook.MessageIngress:
		return priorityPublish
	case hook.None:
		return priorityNonHook
	default:
		return priorityEvent
	}
}

// String returns the name of the queue in the status and the metrics.
func (p priority) String() string {
	return [numPriorities]string{
		"session", "authorize", "authenticate", "connect", "late_logins", "publish", "events", "early_ack", "other",
	}[p]
}

// share returns how many calls of this priority may be in flight at a provider even if other calls have used up the provider's adaptive
// concurrency limit. This keeps a busy or hanging hook from starving the other priorities.
func (p priority) share(limit int) int {
	switch p {
	case prioritySession, priorityAuthenticate, priorityConnect:
		return max(limit/4, 1)
	case priorityPublish: // EMQX publishes a message unfiltered if its call expires.
		return max(limit/3, 1)
	case priorityLateLogin:
		return 0
	default:
		return max(limit/10, 1)
	}
}

// shareGroup returns the priority whose share the calls use. Three priorities use one share, so that [servingOrder] applies among them.
func (p priority) shareGroup() priority {
	if p == prioritySession || p == priorityConnect {
		return priorityAuthenticate
	}
	return p
}

// class returns which maximum in [Limits] applies.
func (p priority) class() limitClass {
	switch p {
	case priorityAuthorize, priorityAuthenticate, priorityLateLogin:
		return authClass
	case priorityPublish:
		return publishClass
	case priorityNonHook:
		return nonHookClass
	default:
		return otherHookClass
	}
}

// lateLogins remembers the logins whose latest call has expired after queueing. Such a login has failed, or its device is about to give up,
// but EMQX still calls its next hook. In a reconnect storm, these useless calls would take most of the capacity from logins that can
// succeed. So they get the low priorityLateLogin.
type lateLogins struct {
	current, previous map[loginStep]bool // The expected next calls. tick moves current to previous, and so forgets old entries.
	rotatedAt         time.Time
}

type loginStep struct {
	client balancer.Key
	hook   hook.Hook
}

// lateLoginRetention is the minimum time for which the next call of a late login is expected. The maps need no size limit, because only
// queued calls add entries.
const lateLoginRetention = time.Second

// recordExpiry records which call will follow the expired one.
func (l *lateLogins) recordExpiry(client balancer.Key, h hook.Hook) {
	if l.current == nil {
		l.current = make(map[loginStep]bool)
	}
	switch h {
	case hook.ClientConnect:
		l.current[loginStep{client, hook.ClientAuthenticate}] = true
	case hook.ClientAuthenticate:
		l.current[loginStep{client, hook.ClientConnack}] = true
	default:
	}
}

// priorityOf returns the priority of a call that has arrived. Without sessionQueueFirst, an authentication is never late: the login
// can still succeed after its client.connect has expired.
func (l *lateLogins) priorityOf(client balancer.Key, h hook.Hook, sessionQueueFirst bool) priority {
	step := loginStep{client, h}
	late := len(l.current)+len(l.previous) > 0 && (l.current[step] || l.previous[step]) // The lengths save two lookups in every call.
	if !late || h == hook.ClientAuthenticate && !sessionQueueFirst {
		return priorityOf(h)
	}
	delete(l.current, step) // The device's next login starts afresh.
	delete(l.previous, step)
	return priorityLateLogin
}

func (l *lateLogins) tick(now time.Time) {
	if now.Sub(l.rotatedAt) >= lateLoginRetention {
		l.current, l.previous, l.rotatedAt = nil, l.current, now
	}
}
