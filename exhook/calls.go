package exhook

import (
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// call is the state of a client's call, from handler.Call to handler.Ended.
type call struct {
	requirements
	rpc        *grpcrelay.Call
	method     hook.Method // zero: not a hook
	attempts   [2]attempt
	sends      sends
	hedgeAfter time.Duration // when a second provider is asked as well; 0: never
	rechecking bool          // it is queued until the result of a recheck is known
	exhausted  bool          // it fails unless the recheck finds an outage
	hedged     bool
	timedOut   bool       // by Hooks.Timeout, which is shorter than the client's
	won        bool       // one attempt succeeded
	code       codes.Code // of the latest failure; OK: none yet
	text       string

	truncated []byte // the request, if it was too large to keep

	loading *loading // It is nil unless the call is OnProviderLoaded.

	mayBeLong bool      // it is not a hook, whether or not the upstream knows hooks
	long      *longCall // nil unless it is listed; see LongCalls

	queued     bool
	next, prev *call
}

// attempt is a call at one provider.
type attempt struct {
	call     *call
	provider *provider
	lease    balancer.Lease
}

// handler is a type of its own so that Upstream does not export these methods.
type handler struct{ *Upstream }

// Call implements grpcrelay.Handler.
func (h handler) Call(rpc *grpcrelay.Call) {
	u := h.Upstream
	if u.tryWaiting {
		u.sendWaiting() // they came earlier
	}
	c := u.newCall(rpc)
	u.calls++
	if !rpc.Buffered() {
		c.class, c.path = general, rpc.Method()
		_, isHook := hook.ParseMethod(c.path)
		c.mayBeLong = !isHook
		if name := u.rules.HashHeader; name != "" {
			c.key = balancer.KeyOf(rpc.Header().Value(name))
		}
		u.send(c)
		return
	}
	c.method, _ = hook.ParseMethod(rpc.Method())
	if rpc.Refused() != "" && c.method.Hook.Class() != hook.Loading {
		u.refuse(c)
		return
	}
	if rpc.Compressed() {
		rpc.Fail(codes.Unimplemented, "ExHook calls must not be compressed")
		return
	}
	fields, ok := hook.Scan(c.method, rpc.Message())
	if !ok {
		rpc.Fail(codes.InvalidArgument, "the request is not a protobuf message")
		return
	}
	c.hook, c.version, c.class = c.method.Hook, u.rules.versionFor(c.method), classOf(c.method.Hook)
	switch c.hook {
	case hook.ProviderLoaded:
		u.loadedCalled(c)
		return
	case hook.ProviderUnloaded:
		u.unloadedCalled(c, fields.Node)
		return
	}
	c.key, c.topic = balancer.KeyOfBytes(fields.ClientID), fields.Topic
	c.node = u.nodeOf(c.method, fields.Node, rpc.Message())
	if c.node != nil {
		u.hookCalled(c.node, rpc.Source())
	}
	if u.rules.early[c.hook] {
		u.queueNotification(c)
		return
	}
	if u.rules.timeout > 0 {
		rpc.SetTimer(u.rules.timeout)
	}
	u.send(c)
}

// refuse responds to a call over a limit. It is logged once a minute.
func (u *Upstream) refuse(c *call) {
	c.hook, c.class = c.method.Hook, classOf(c.method.Hook)
	c.truncated = hook.RepairTruncated(c.rpc.Message())
	fields, _ := hook.Scan(c.method, c.truncated)
	c.node = u.nodes.byName[c.method.Version][string(fields.Node)]
	why := c.rpc.Refused()
	if now := time.Now(); now.Sub(u.refusalLogged) >= time.Minute {
		u.refusalLogged = now
		u.logEvent(slog.LevelWarn, "a call exceeds a limit and is not forwarded to a hook server",
			"method", c.rpc.Method(), "reason", why, "max_message_size", u.maxMessage)
	}
	if u.rules.early[c.hook] {
		u.stats.earlyDropped[c.hook].Add(1)
		c.rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	u.fail(c, codes.ResourceExhausted, why)
}

func (u *Upstream) newCall(rpc *grpcrelay.Call) *call {
	var c *call
	if n := len(u.freeCalls); n > 0 {
		c, u.freeCalls = u.freeCalls[n-1], u.freeCalls[:n-1]
	} else {
		c = &call{}
	}
	c.rpc, rpc.Data = rpc, c
	return c
}

const noProvider = "no server is available for this call"

// send forwards the call, queues it, or responds.
func (u *Upstream) send(c *call) {
	for {
		p, lease, state := u.pick(&c.requirements, true)
		switch {
		case state == available:
			if u.forward(c, p, lease) {
				return
			}
		case state == busy:
			if c.rechecking = u.recheckTried(c); !u.enqueue(c) {
				u.fail(c, codes.Unavailable, "too many calls are waiting for a server")
			}
			return
		case state == notWanted:
			reply, _ := hook.Neutral(c.hook)
			c.rpc.Reply([]byte(reply))
			return
		case c.code != codes.OK:
			u.giveUp(c)
			return
		default:
			u.fail(c, codes.Unavailable, noProvider)
			return
		}
	}
}

// enqueue lets the call wait. It returns false if the queue is full.
func (u *Upstream) enqueue(c *call) bool {
	q := &u.waiting[c.class]
	if q.length >= u.rules.waiting {
		return false
	}
	q.push(c)
	c.rpc.Hold()
	return true
}

// forward sends the call to a provider. It returns false if the provider could not take it.
func (u *Upstream) forward(c *call, p *provider, lease balancer.Lease) bool {
	a := &c.attempts[0]
	if a.call != nil {
		a = &c.attempts[1]
	}
	*a = attempt{c, p, lease}
	p.begin(c.class)
	o := grpcrelay.ForwardOptions{Data: a}
	if c.hook != hook.None && c.version != c.method.Version {
		o.Path = hook.Method{Version: c.version, Hook: c.hook}.Path()
	}
	if err := c.rpc.Forward(p.conn, o); err != nil {
		u.ended(p, c.class)
		a.lease.Done(balancer.Broken)
		*a = attempt{}
		c.tried = append(c.tried, p.id)
		if c.code == codes.OK {
			c.code, c.text = codes.Unavailable, err.Error()
		}
		return false
	}
	c.sends.counted++
	if c.mayBeLong {
		c.rpc.SetTimer(longAfter)
	}
	if !c.hedged && idempotent(c.hook) {
		if c.hedgeAfter = u.hedgeDelay(c, p); c.hedgeAfter > 0 {
			u.setTimer(c, c.hedgeAfter)
		}
	}
	return true
}

// setTimer schedules the hedge, or the end of Hooks.Timeout if that is earlier.
func (u *Upstream) setTimer(c *call, after time.Duration) {
	if u.rules.timeout > 0 {
		after = min(after, max(u.rules.timeout-c.rpc.Took(), time.Millisecond))
	}
	c.rpc.SetTimer(after)
}

// Forwarded implements grpcrelay.Handler.
func (h handler) Forwarded(rpc *grpcrelay.Call, o grpcrelay.Outcome) {
	u, a := h.Upstream, o.Data.(*attempt)
	c, p := a.call, a.provider
	u.ended(p, c.class)
	u.unlistLong(c)
	if o.Abandoned && c.hook != hook.None && u.rules.Hooks.RetryCancelled {
		o.Unprocessed = true
	}
	v := u.judge(c, p, o)
	shown := v.redacted(c.method, rpc.Message())
	p.record(c.hook, shown, o.Took, &a.lease)
	if v.failure || v.fromProvider && !v.ok && c.hook != hook.None { // other services may use errors as normal responses
		u.recordFailure(p, rpc.Method(), shown)
	}
	*a = attempt{}
	switch {
	case rpc.Answered() || o.Cancelled || o.ResponseStarted:
		return // nothing is left to decide
	case v.ok:
		c.won = true
		return // the relay sends the response
	}
	f := setback{cause: causeOf(c.hook, o, v), code: v.code, hook: c.hook, failedTrial: p.trial.active && v.failure, retries: u.rules.Retries}
	if f.cause == causeUnimplemented {
		f.replaceable = u.markUnimplemented(p, c.path)
	} else {
		c.code, c.text = v.code, v.text
		f.replaceable = f.cause == causeRefused && u.replaceable(p)
	}
	var next verdict
	if c.sends, next = retry(c.sends, f); next.avoid {
		c.tried = append(c.tried, p.id)
	}
	switch {
	case rpc.InFlight() > 0:
		rpc.Hold() // the other provider may respond better
	case next.again:
		u.send(c)
	case c.hook == hook.None:
		// The relay sends the status.
	case v.fromProvider && !v.failure && !o.Unprocessed:
		// The same: it is the provider's decision.
	default:
		u.giveUp(c)
	}
}

// TimerExpired implements grpcrelay.Handler.
func (h handler) TimerExpired(rpc *grpcrelay.Call) {
	u, c := h.Upstream, rpc.Data.(*call)
	if c.mayBeLong {
		u.longTimerExpired(c)
		return
	}
	if c.loading != nil {
		u.loadingTimerExpired(c)
		return
	}
	if t := u.rules.timeout; t > 0 && rpc.Took() >= t {
		c.timedOut = true
		u.expire(c, "no server answered within the upstream's timeout")
		return
	}
	if c.hedgeAfter > 0 && !c.hedged && rpc.InFlight() == 1 && !rpc.Answered() {
		c.hedged = true
		u.hedge(c)
	}
	if t := u.rules.timeout; t > 0 {
		u.setTimer(c, t)
	}
}

// hedge asks a second provider, if a healthy one is available.
func (u *Upstream) hedge(c *call) {
	first := &c.attempts[0]
	if first.call == nil {
		first = &c.attempts[1]
	}
	tried := len(c.tried)
	c.tried = append(c.tried, first.provider.id)
	if p, lease, state := u.pick(&c.requirements, false); state == available {
		u.forward(c, p, lease)
	}
	c.tried = append(c.tried[:tried], c.tried[tried+1:]...)
}

// DeadlineExceeded implements grpcrelay.Handler.
func (h handler) DeadlineExceeded(rpc *grpcrelay.Call) {
	c := rpc.Data.(*call)
	if c.loading != nil {
		h.answerLoading(c, true)
		return
	}
	h.expire(c, "no server answered in time")
}

// expire fails a call whose time is up. If it has waited through an outage, the status names that instead.
func (u *Upstream) expire(c *call, text string) {
	if c.queued && u.inOutage(&c.requirements) {
		u.fail(c, codes.Unavailable, noProvider)
		return
	}
	u.fail(c, codes.DeadlineExceeded, text)
}

// Ended implements grpcrelay.Handler.
func (h handler) Ended(rpc *grpcrelay.Call, e grpcrelay.End) {
	u, c := h.Upstream, rpc.Data.(*call)
	u.calls--
	if c.queued {
		u.waiting[c.class].remove(c)
	}
	if c.loading != nil {
		u.removeLoading(c)
		u.loadEnded(c, e)
	}
	u.stats.called(c.method.Hook, e)
	u.endedCalls = append(u.endedCalls, c)
}
