package exhook

import (
	"log/slog"
	"strings"
	"time"
	"unicode"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/safetext"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// A provider (a gRPC server, such as a hook server) that keeps failing is ejected, and then gets calls only as a last resort. But a call
// can also fail because of its request, a short deadline or overload. This file decides which failures count against the provider.

// result is the classified outcome of one attempt to call a provider.
type result struct {
	kind            resultKind
	fromProvider    bool // The status came from the provider, not from grpcrelay.
	code            codes.Code
	text            string
	suspectedClient balancer.Key // The device or gRPC client that may be at fault, or 0.
}

// resultKind says whether an attempt has succeeded, and who is at fault if it has not.
type resultKind uint8

const (
	// resultInconclusive says nothing about the provider, for example because the attempt was cancelled or never processed.
	resultInconclusive resultKind = iota
	// resultOK is a valid response, which can be passed to the client.
	resultOK
	// resultRejected is an error status about the request, such as INVALID_ARGUMENT. It shows that the provider works.
	resultRejected
	// resultFailed is a failure of the provider. It counts towards an ejection.
	resultFailed
	// resultTolerated is a failure that is reported to operators, but does not count towards an ejection. For example, ejecting a provider
	// that is merely busy would overload the others.
	resultTolerated
)

// failed reports whether the provider has failed, even if that is tolerated.
func (res result) failed() bool { return res.kind == resultFailed || res.kind == resultTolerated }

// redacted returns the result for logs, without configured tokens and the request's values in its text. If the call is not a hook, the
// request cannot be parsed, so the provider's text is removed entirely.
func (res result) redacted(r *rules, m hook.Method, request []byte) result {
	switch {
	case res.kind == resultOK || res.text == "":
	case m.Hook != hook.None:
		res.text = hook.Redact(m, request, r.Calls.Redact(res.text))
	case res.fromProvider:
		res.text = ""
	}
	return res
}

func (d *dispatcher) classify(c *call, p *provider, o *grpcrelay.Outcome) result {
	res := result{kind: resultInconclusive, code: o.Code, text: o.Text, fromProvider: o.FromProvider}
	switch {
	case o.Cancelled && c.hasWinner:
		// The call went to two providers (a hedge), and the other has won. That counts against p only if p began first and seems to hang.
		overtaken := o.Took > c.winnerTook && o.Took >= c.hedgeAfter
		if overtaken && !p.responsive() {
			res.kind = resultFailed
		}
		res.code, res.text = codes.DeadlineExceeded, "a hedged call to another hook server was answered first"
	case o.FromProvider && o.Code == codes.DeadlineExceeded && c.wasQueued:
		// The provider has reported the timeout, but the call may have spent most of its time in mqedge's queue.
		res.kind = c.classifyTimeout(o.Took)
	case !o.FromProvider && (o.Code == codes.DeadlineExceeded || o.Cancelled && c.timedOut):
		res.kind = c.classifyTimeout(o.Took)
		res.code, res.text = codes.DeadlineExceeded, "the server did not answer in time"
	case o.Cancelled, o.OverBudget: // OverBudget: mqedge had no memory for the response.
		res.kind = resultInconclusive
	case o.Code == codes.OK:
		res.kind = resultOK
		if c.isHook() {
			if problem := d.invalidResponse(c, p, o); problem != "" {
				res = result{kind: resultFailed, code: codes.Unavailable, text: problem}
			}
		}
	case connectionBroke(o), o.Unprocessed:
		res.kind = resultInconclusive // A lost connection is reported once, and not for each of its calls.
	case !o.FromProvider, isProviderFailure(o.Code):
		res.kind = resultFailed
	case o.Code == codes.Canceled && c.isHook(): // EMQX has not cancelled the call, so the provider is shutting down.
		res.kind = resultFailed
	default:
		res.kind = resultRejected
	}
	if res.kind == resultFailed {
		d.attributeFailure(c, p, &res, o.Took)
	}
	return res
}

func connectionBroke(o *grpcrelay.Outcome) bool { return o.Provider.Closed() && !o.FromProvider }

// attributeFailure notes in a result whether overload or a single client may have caused the failure. Neither should eject a provider.
func (d *dispatcher) attributeFailure(c *call, p *provider, res *result, took time.Duration) {
	switch {
	case d.providers.merelyBusy(p, c.hook, res.code, took):
		res.kind = resultTolerated
	case c.mayBeStream: // The request is unknown, and may be at fault. Only the address identifies its client.
		res.suspectedClient = balancer.KeyOfAddr(c.rpc.Source())
	case res.fromProvider && isHandlerError(res.code): // The handler may have failed on one device's data.
		res.suspectedClient = c.key
	}
}

// isProviderFailure reports whether a status blames the provider rather than the request.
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

// minBlameTime is the minimum duration of an attempt for its timeout to count against the provider.
const minBlameTime = 500 * time.Millisecond

// classifyTimeout blames the provider for a timeout only if its attempt had most of the call's time. Otherwise the deadline was too short,
// or the time was spent in the queue or at another provider.
func (c *call) classifyTimeout(took time.Duration) resultKind {
	if took >= minBlameTime && took >= c.rpc.Took()/2 {
		return resultFailed
	}
	return resultInconclusive
}

// invalidResponse returns why a response must not be passed to EMQX, or "" if it may be. A response without a value is passed on, with one
// warning, because EMQX treats it as IGNORE.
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
	case !p.loggedNoValue[c.hook]:
		p.loggedNoValue[c.hook] = true
		d.log.add(slog.LevelWarn, "a hook server responded without a value, which EMQX treats as IGNORE", "endpoint", p.addr, "hook", c.hook.String())
	}
	return ""
}

// failOrFallBack responds to a call that no provider answered: with the hook's fallback (Hooks.OnFailure), or else an error status.
func (d *dispatcher) failOrFallBack(c *call, code codes.Code, text string) {
	if !c.isHook() || c.rpc.Answered() {
		c.rpc.Fail(code, text)
		return
	}
	d.stats.fallbacks[c.hook].Add(1)
	if code == codes.DeadlineExceeded && c.wasQueued { // Overload: prefer the calls that can still succeed.
		d.waiting[c.priority].switchToNewestFirst()
		d.lateLogins.recordExpiry(c.key, c.hook) // The next hook of this device's CONNECT may get a low priority.
	}
	request := c.rpc.Message()
	if c.truncatedRequest != nil { // The request was too large to keep.
		request = c.truncatedRequest
	}
	// EMQX 4.3 publishes the message in the response even after a denial, so it needs the payload. v1 means 4.3 unless known to be 4.4.
	needsPayload := c.method.Version == hook.V1 && (c.node == nil || !strings.HasPrefix(c.node.broker.Version, "4.4"))
	answer, ok := hook.AppendFallback(d.scratch[:0], c.hook, d.rules.onFailure[c.hook], request, needsPayload)
	if needsPayload && c.truncatedRequest != nil && c.hook == hook.MessagePublish {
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

// recordHealth updates the provider's counters and health with the result of an attempt, and ends the attempt's lease.
func (p *provider) recordHealth(h hook.Hook, res result, took time.Duration, lease *balancer.Lease) {
	inRow := &p.failuresInRow[h]
	switch res.kind {
	case resultInconclusive:
		lease.Done(healthUnchanged)
	case resultTolerated:
		p.failedCalls++
		lease.Done(healthUnchanged)
	case resultOK, resultRejected:
		*inRow = 0
		if h != hook.None { // other calls may be long streams
			p.latency = movingAverage(p.latency, took)
			lease.Answered(took)
			p.trial.callAnswered(took)
		}
		lease.Done(balancer.Served)
	case resultFailed:
		p.failedCalls++
		if *inRow < maxConsecutive {
			*inRow++
		}
		// The pool ejects after enough failures within FailTimeout. Timeouts may be too slow to reach that count, and each may cost a device
		// its login. So a provider that hangs is ejected at once. So is one that fails during its [trial], the test after an ejection.
		hangs := *inRow == maxConsecutive && res.code == codes.DeadlineExceeded && took >= minBlameTime
		if h != hook.None && (hangs || p.trial.activeForAtLeast(took)) {
			p.trial.activate()
			lease.Eject(failure{res.code, res.text})
			return
		}
		// A provider may fail only for certain requests, and work otherwise. Such failures count only if they come in a row.
		mayDependOnRequest := res.fromProvider && res.code != codes.Unavailable || res.code == codes.DeadlineExceeded
		if mayDependOnRequest && *inRow < maxConsecutive {
			lease.Done(healthUnchanged)
			return
		}
		// With RefusedTo, all failures for one client count as one.
		if res.suspectedClient != 0 {
			lease.RefusedTo(res.suspectedClient, failure{res.code, res.text})
		} else {
			lease.DoneError(balancer.Refused, failure{res.code, res.text})
		}
		if h != hook.None && lease.Ejected() {
			p.trial.activate()
		}
	}
}

// maxConsecutive is how often a hook must fail in a row before failures that may depend on the request count against a provider.
const maxConsecutive = 3

// failure is a gRPC status as an error for operators. It is formatted only when needed.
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
	return safetext.Truncate(replaceUnprintable(text, ' '), maxLength)
}

// replaceUnprintable also turns each byte that is not UTF-8 into U+FFFD.
func replaceUnprintable(text string, with rune) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return with
	}, text)
}

// callFailure is the latest call that a provider failed.
type callFailure struct {
	method string
	failure
	count    int // since it was last logged
	loggedAt time.Time
}

// reportFailure keeps the failure for [Status], and logs at most one per minute and provider. EMQX's own log names neither the provider
// nor, for most hooks, the reason.
func (s *providerSet) reportFailure(p *provider, method string, res result) {
	f := &p.lastFailure
	f.method, f.failure = method, failure{res.code, res.text}
	f.count++
	if now := time.Now(); now.Sub(f.loggedAt) >= time.Minute {
		s.log.add(slog.LevelWarn, "a call to "+s.rules.aProvider()+" failed", "endpoint", p.addr, "method", method, "reason", f.Error(), "failed", f.count)
		f.count, f.loggedAt = 0, now
	}
}
