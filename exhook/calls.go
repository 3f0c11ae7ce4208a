package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// dispatcher takes each call of a client from its arrival to its end. It is the [grpcrelay.Handler] of an upstream, and belongs to
// the loop.
type dispatcher struct {
	rules         *rules
	log           *eventLog
	stats         *stats
	nodes         *nodeRegistry
	providers     *providerSet
	loader        *loader
	notifications *notificationQueue
	long          *longCalls
	turnEnded     func()

	calls         int // in progress
	waiting       [priorities]callQueue
	shareTurn     priority // The account that has last had its turn in sendShares.
	longLogins    bool     // See order.
	lateLogins    lateLogins
	freeCalls     []*call
	endedCalls    []*call   // reused after the turn
	scratch       []byte    // for responses made here
	refusalLogged time.Time // last time; once a minute
}

// call is the state of a client's call, from dispatcher.Call to dispatcher.Ended.
type call struct {
	requirements
	rpc        *grpcrelay.Call
	method     hook.Method // zero: not a hook
	attempts   [2]attempt
	sends      sends
	hedgeAfter time.Duration // when a second provider is asked as well; 0: never
	winnerTook time.Duration // The time of the attempt that succeeded.
	rechecking bool          // it is queued until the result of a recheck is known
	exhausted  bool          // it fails unless the recheck finds an outage
	hedged     bool
	timedOut   bool       // by Hooks.Timeout, which is shorter than the client's
	won        bool       // one attempt succeeded
	code       codes.Code // of the latest failure; OK: none yet
	text       string

	versionCheck versionCheck // It is set while the call waits for a recheck of the version, rather than of an outage.

	truncated []byte // the request, if it was too large to keep

	mayBeLong bool      // it is not a hook, whether or not the upstream knows hooks
	long      *longCall // nil unless it is listed; see LongCalls

	queued     bool
	waited     bool // It is queued, or has been.
	next, prev *call
}

// attempt is a call at one provider.
type attempt struct {
	call      *call
	provider  *provider
	lease     balancer.Lease
	sentAs    hook.Version
	load      int           // See sample.
	sentAfter time.Duration // The age of the call when it was sent. It is only set if it may be hedged.
}

// Call implements grpcrelay.Handler.
func (d *dispatcher) Call(rpc *grpcrelay.Call) {
	if d.providers.woken {
		d.sendWaiting(false) // they came earlier
	}
	d.providers.pacer.RequestTick()
	c := d.newCall(rpc)
	d.calls++
	if !rpc.Buffered() {
		c.class, c.priority, c.path = general, priorityGeneral, rpc.Method()
		_, isHook := hook.ParseMethod(c.path)
		c.mayBeLong = !isHook
		if name := d.rules.HashHeader; name != "" {
			c.key = balancer.KeyOf(rpc.Header().Value(name))
		}
		d.send(c)
		return
	}
	c.method, _ = hook.ParseMethod(rpc.Method())
	if rpc.Refused() != "" && c.method.Hook.Class() != hook.Loading {
		d.refuse(c)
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
	c.hook, c.version, c.class = c.method.Hook, d.rules.versionFor(c.method), classOf(c.method.Hook)
	switch c.hook {
	case hook.ProviderLoaded:
		d.loader.loadedCalled(rpc, c.method.Version)
		return
	case hook.ProviderUnloaded:
		d.loader.unloadedCalled(rpc, c.method, fields.Node)
		return
	}
	var added bool
	if c.node, added = d.nodes.caller(c.method, fields.Node, rpc.Message()); added {
		d.loader.loadNode(c.node)
	}
	if c.node != nil {
		d.nodes.hookCalled(c.node, rpc.Source())
	}
	if d.rules.hideTakeovers && hook.ReportsTakeover(c.hook, rpc.Message()) {
		rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	if d.rules.early[c.hook] {
		d.notifications.add(rpc.Header(), c.method, rpc.Message())
		rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	c.key, c.topic = balancer.KeyOfBytes(fields.ClientID), fields.Topic
	c.priority = d.lateLogins.priorityOf(c.key, c.hook, d.longLogins)
	if d.rules.timeout > 0 {
		rpc.SetTimer(d.rules.timeout)
	}
	d.send(c)
}

func (d *dispatcher) newCall(rpc *grpcrelay.Call) *call {
	var c *call
	if n := len(d.freeCalls); n > 0 {
		c, d.freeCalls = d.freeCalls[n-1], d.freeCalls[:n-1]
	} else {
		c = &call{}
	}
	c.rpc, rpc.Data = rpc, c
	return c
}

const noProvider = "no server is available for this call"

// send forwards the call, queues it, or responds.
func (d *dispatcher) send(c *call) {
	for {
		p, lease, state := d.providers.pick(&c.requirements, true)
		switch {
		case state == available:
			if d.forward(c, p, lease) {
				return
			}
		case state == busy:
			if c.rechecking = d.recheckTried(c); !d.enqueue(c) {
				d.fail(c, codes.Unavailable, "too many calls are waiting for a server")
			}
			return
		case state == notWanted:
			reply, _ := hook.Neutral(c.hook)
			c.rpc.Reply([]byte(reply))
			return
		case c.code != codes.OK:
			d.giveUp(c)
			return
		default:
			d.fail(c, codes.Unavailable, noProvider)
			return
		}
	}
}

// enqueue lets the call wait. It returns false if the queue is full.
func (d *dispatcher) enqueue(c *call) bool {
	q := &d.waiting[c.priority]
	if q.length >= d.rules.waiting {
		return false
	}
	q.push(c)
	c.rpc.Hold()
	return true
}

// forward sends the call to a provider. It returns false if the provider could not take it.
func (d *dispatcher) forward(c *call, p *provider, lease balancer.Lease) bool {
	a := &c.attempts[0]
	if a.call != nil {
		a = &c.attempts[1]
	}
	p.begin(&c.requirements)
	*a = attempt{call: c, provider: p, lease: lease, sentAs: p.versions.calledAs(c.version), load: p.hookCalls}
	o := grpcrelay.ForwardOptions{Data: a}
	if c.hook != hook.None && a.sentAs != c.method.Version {
		o.Path = hook.Method{Version: a.sentAs, Hook: c.hook}.Path()
	}
	if err := c.rpc.Forward(p.conn, o); err != nil {
		d.providers.ended(p, &c.requirements)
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
		if c.hedgeAfter = d.hedgeDelay(c, p); c.hedgeAfter > 0 {
			a.sentAfter = c.rpc.Took()
			d.setTimer(c, c.hedgeAfter)
		}
	}
	return true
}

// setTimer schedules the hedge, or the end of Hooks.Timeout if that is earlier.
func (d *dispatcher) setTimer(c *call, after time.Duration) {
	if d.rules.timeout > 0 {
		after = min(after, max(d.rules.timeout-c.rpc.Took(), time.Millisecond))
	}
	c.rpc.SetTimer(after)
}

// allowedTime returns the time from the arrival of a hook call until it expires.
func (d *dispatcher) allowedTime(c *call) time.Duration {
	allowed := deliveryTimeout
	if left, ok := c.rpc.TimeLeft(); ok {
		allowed = c.rpc.Took() + left
	}
	if d.rules.timeout > 0 {
		return min(allowed, d.rules.timeout)
	}
	return allowed
}

// TimerExpired implements grpcrelay.Handler.
func (d *dispatcher) TimerExpired(rpc *grpcrelay.Call) {
	c := rpc.Data.(*call)
	if c.mayBeLong {
		d.long.timerExpired(c)
		return
	}
	if c.hook == hook.ProviderLoaded {
		d.loader.timerExpired(rpc)
		return
	}
	if t := d.rules.timeout; t > 0 && rpc.Took() >= t {
		c.timedOut = true
		d.expire(c, "no server answered within the upstream's timeout")
		return
	}
	if c.hedgeAfter > 0 && !c.hedged && rpc.InFlight() == 1 && !rpc.Answered() {
		if d.hedge(c); !c.hedged {
			d.setTimer(c, hedgeRetry)
			return
		}
	}
	if t := d.rules.timeout; t > 0 {
		d.setTimer(c, t)
	}
}

// DeadlineExceeded implements grpcrelay.Handler.
func (d *dispatcher) DeadlineExceeded(rpc *grpcrelay.Call) {
	c := rpc.Data.(*call)
	if c.hook == hook.ProviderLoaded {
		d.loader.answerLoading(rpc, true)
		return
	}
	d.expire(c, "no server answered in time")
}

// expire fails a call whose time is up. If it has waited through an outage, the status names that instead.
func (d *dispatcher) expire(c *call, text string) {
	if c.queued && d.providers.inOutage(&c.requirements) {
		d.fail(c, codes.Unavailable, noProvider)
		return
	}
	d.fail(c, codes.DeadlineExceeded, text)
}

// Ended implements grpcrelay.Handler.
func (d *dispatcher) Ended(rpc *grpcrelay.Call, e grpcrelay.End) {
	c := rpc.Data.(*call)
	d.calls--
	if c.queued {
		d.waiting[c.priority].remove(c)
	}
	if c.waited && c.hook == hook.None && c.ranOutOfTime(e) { // A hook may end with a fallback instead; see fail.
		d.waiting[c.priority].markOld()
		d.stats.expiredOthers.Add(1)
	}
	if c.hook == hook.ProviderLoaded {
		d.loader.loadedEnded(rpc, e)
	}
	d.stats.called(c.method.Hook, e)
	d.endedCalls = append(d.endedCalls, c)
}

// EndTurn implements grpcrelay.Handler. The group calls it after every event, so work that events share belongs here.
func (d *dispatcher) EndTurn() {
	if d.providers.woken {
		d.sendWaiting(false)
	}
	for i, c := range d.endedCalls {
		*c = call{requirements: requirements{tried: c.tried[:0]}}
		if len(d.freeCalls) < maxFreeCalls {
			d.freeCalls = append(d.freeCalls, c)
		}
		d.endedCalls[i] = nil
	}
	d.endedCalls = d.endedCalls[:0]
	d.turnEnded()
}

const maxFreeCalls = 4096
