package exhook

import (
	"log/slog"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// result is what the end of an attempt tells about the provider.
type result struct {
	ok           bool // the client can have the response
	fromProvider bool // the status came from the provider, not from the relay
	failure      bool // counts against the provider
	inconclusive bool // the connection was lost or the attempt cancelled, which tells nothing about the provider
	excused      bool // The failure is shown, but does not affect the health.
	code         codes.Code
	text         string
	caller       balancer.Key // The client that may have caused the failure, or 0.
}

// redacted returns the result without tokens and without what the request says about a client, for logs.
// Texts of other services are removed.
func (v result) redacted(r *rules, m hook.Method, request []byte) result {
	switch {
	case v.ok || v.text == "":
	case m.Hook != hook.None:
		v.text = hook.Redact(m, request, r.Calls.Redact(v.text))
	case v.fromProvider:
		v.text = ""
	}
	return v
}

// judge turns the outcome of an attempt into a result.
func (d *dispatcher) judge(c *call, p *provider, o *grpcrelay.Outcome) result {
	v := result{code: o.Code, text: o.Text, fromProvider: o.FromProvider}
	switch {
	case o.Cancelled && c.won:
		// The other attempt was answered first. That is to be expected if it was also sent first.
		overtaken := o.Took > c.winnerTook && o.Took >= c.hedgeAfter
		v.failure = overtaken && !p.responsive()
		v.inconclusive = !v.failure
		v.code, v.text = codes.DeadlineExceeded, "a hedged call to another hook server was answered first"
	case o.FromProvider && o.Code == codes.DeadlineExceeded && c.waited: // The provider's timer for the deadline may be ahead of the relay's.
		v.failure = c.hadTime(o)
		v.inconclusive = !v.failure
	case !o.FromProvider && (o.Code == codes.DeadlineExceeded || o.Cancelled && c.timedOut):
		v.failure = c.hadTime(o)
		v.inconclusive = !v.failure
		v.code, v.text = codes.DeadlineExceeded, "the hook server did not answer in time"
	case o.Cancelled, o.OverBudget:
		v.inconclusive = true
	case o.Code == codes.OK:
		v.ok = true
		if c.hook != hook.None {
			if why := d.invalidResponse(c, p, o); why != "" {
				v = result{failure: true, code: codes.Unavailable, text: why}
			}
		}
	case o.Provider.Closed() && !o.FromProvider, o.Unprocessed:
		v.inconclusive = true // the connection is reported once for all its calls
	case !o.FromProvider:
		v.failure = true
	default:
		v.failure = isProviderFailure(o.Code) || o.Code == codes.Canceled && c.hook != hook.None // EMQX did not cancel it: the provider is shutting down
	}
	switch {
	case !v.failure:
	case c.mayBeLong:
		v.caller = balancer.KeyOfAddr(c.rpc.Source())
	case v.fromProvider && isHandlerError(v.code): // The handler may have failed on one device's data.
		v.caller = c.key
	}
	return v
}

// isProviderFailure reports whether a status tells of trouble at the provider, not of the request.
func isProviderFailure(c codes.Code) bool {
	switch c {
	case codes.Unavailable, codes.ResourceExhausted, codes.Internal, codes.Unknown, codes.DeadlineExceeded:
		return true
	default:
		return false
	}
}

// isHandlerError reports whether gRPC libraries use a status for an exception in a handler.
func isHandlerError(c codes.Code) bool { return c == codes.Unknown || c == codes.Internal }

// minBlameTime is how long a provider must have had to be blamed for not responding.
const minBlameTime = 500 * time.Millisecond

// hadTime reports whether an attempt had most of the call's time, so that its provider can be blamed for a timeout.
func (c *call) hadTime(o *grpcrelay.Outcome) bool {
	return o.Took >= minBlameTime && o.Took >= c.rpc.Took()/2
}

// invalidResponse returns why EMQX must not get a response. EMQX takes a response without a value for IGNORE, so that is only logged.
func (d *dispatcher) invalidResponse(c *call, p *provider, o *grpcrelay.Outcome) string {
	if o.Compressed {
		return "the hook server's response is compressed, which EMQX cannot read"
	}
	err := hook.CheckReply(c.method, o.Message)
	switch {
	case err == nil:
		return ""
	case err != hook.ErrNoValue:
		return "the provider's answer is wrong: " + err.Error()
	case !p.valueless[c.hook]:
		p.valueless[c.hook] = true
		d.log.add(slog.LevelWarn, "a hook server responded without a value, which EMQX treats as IGNORE", "endpoint", p.addr, "hook", c.hook.String())
	}
	return ""
}

// fail responds to a call that no provider answered.
func (d *dispatcher) fail(c *call, code codes.Code, text string) {
	if c.hook == hook.None || c.rpc.Answered() {
		c.rpc.Fail(code, text)
		return
	}
	d.stats.fallbacks[c.hook].Add(1)
	if code == codes.DeadlineExceeded && c.waited {
		d.waiting[c.priority].markOld()
		d.lateLogins.expired(c.key, c.hook)
	}
	request := c.rpc.Message()
	if c.truncated != nil {
		request = c.truncated
	}
	// EMQX 4.3 publishes denied messages as well, so it needs the payload.
	whole := c.method.Version == hook.V1 && (c.node == nil || !strings.HasPrefix(c.node.broker.Version, "4.4"))
	answer, ok := hook.AppendFallback(d.scratch[:0], c.hook, d.rules.onFailure[c.hook], request, whole)
	if whole && c.truncated != nil && c.hook == hook.MessagePublish {
		ok = false // the payload was not kept
	}
	if !ok {
		if code != codes.DeadlineExceeded {
			code = codes.Unavailable
		}
		c.rpc.Fail(code, text)
		return
	}
	c.rpc.Reply(answer)
	if cap(answer) <= maxScratch {
		d.scratch = answer
	}
}

const maxScratch = 64 << 10

// record reports the end of an attempt to the pool and to the status.
func (p *provider) record(h hook.Hook, v result, took time.Duration, lease *balancer.Lease) {
	row := &p.consecutive[h]
	switch {
	case v.inconclusive:
		lease.Done(balancer.Broken)
	case v.excused:
		p.failures++
		lease.Done(balancer.Broken)
	case !v.failure:
		*row = 0
		if h != hook.None { // other calls may be long streams
			p.latency = movingAverage(p.latency, took)
			lease.Answered(took)
			p.trial.callAnswered(took)
		}
		lease.Done(balancer.Served)
	default:
		p.failures++
		if *row < maxConsecutive {
			*row++
		}
		// Timeouts take so long that few fit into the pool's FailTimeout, and each of them may refuse a device.
		hangs := *row == maxConsecutive && v.code == codes.DeadlineExceeded && took >= minBlameTime
		if h != hook.None && (hangs || p.trial.includes(took)) {
			p.trial.begin()
			lease.Eject(failure{v.code, v.text})
			return
		}
		// A single kind of request that a provider cannot handle must not eject it, however often it comes.
		if (v.fromProvider && v.code != codes.Unavailable || v.code == codes.DeadlineExceeded) && *row < maxConsecutive {
			lease.Done(balancer.Broken)
			return
		}
		if v.caller != 0 {
			lease.RefusedTo(v.caller, failure{v.code, v.text})
		} else {
			lease.DoneError(balancer.Refused, failure{v.code, v.text})
		}
		if h != hook.None && lease.Ejected() {
			p.trial.begin()
		}
	}
}

// maxConsecutive is how many failures in a row of one hook count against a provider.
const maxConsecutive = 3

// failure is an error for operators. Its text is only made when it is read.
type failure struct {
	code codes.Code
	text string
}

func (f failure) Error() string {
	if f.text == "" {
		return "it answered " + f.code.String()
	}
	return f.code.String() + ", " + printable(f.text)
}

// printable makes a provider's text fit for one log line.
func printable(text string) string {
	const maxLength = 200
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
	if utf8.RuneCountInString(text) > maxLength {
		text = string([]rune(text)[:maxLength]) + "…"
	}
	return text
}

// callFailure is the latest call that a provider failed.
type callFailure struct {
	method string
	failure
	count  int // since it was last logged
	logged time.Time
}

// recordFailure keeps the failure for the status and logs one a minute. EMQX's own log names neither the provider nor, for most hooks, the reason.
func (s *providerSet) recordFailure(p *provider, method string, v result) {
	f := &p.lastFailure
	f.method, f.failure = method, failure{v.code, v.text}
	f.count++
	if now := time.Now(); now.Sub(f.logged) >= time.Minute {
		s.log.add(slog.LevelWarn, "a call to a hook server failed", "endpoint", p.addr, "method", method, "reason", f.Error(), "failed", f.count)
		f.count, f.logged = 0, now
	}
}
