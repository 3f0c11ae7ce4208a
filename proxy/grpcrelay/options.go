package grpcrelay

import (
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"google.golang.org/grpc/codes"
)

// Options configure a [Group], which forwards the gRPC calls of clients to providers (gRPC servers). Fields that are zero get the default
// given in their comment.
type Options struct {
	Handler Handler

	// Budget is charged for the memory of calls. A call that does not fit is treated as if it exceeded MaxRequestBytes. Nil: no limit.
	Budget *budget.Budget
	// Essential tells which methods may use the memory that Budget reserves for EMQX's hooks, once other memory is used up. Nil: none.
	Essential func(path string) bool
	// NeedsHeader tells which methods get a response header even if they fail. By default a failure is a trailers-only response, because
	// gRPC clients retry only those. path is the client's, before any rewrite. Nil: none.
	NeedsHeader func(path string) bool

	// Buffered tells for which methods the group buffers requests and responses. The handler gets such a call when its
	// request is complete, and the client gets either a complete valid response or a status. The methods must be unary.
	// Nil: none. The result is cached for requests with the same header.
	Buffered func(path string) bool
	// MaxRequest and MaxResponse bound each buffered message, including its prefix. Default 4 MiB each. A larger response counts as a
	// failure of the provider. The handler can still respond to a request that exceeds MaxRequest, MaxCalls or MaxRequestBytes; see
	// Call.Refused. If it does not, the client gets RESOURCE_EXHAUSTED.
	MaxRequest, MaxResponse int
	// Margin is how long before the client's deadline a buffered call ends, so that the status arrives in time. It is at
	// most a tenth of the deadline. Default 50 ms.
	Margin time.Duration
	// Timeout is for buffered calls without a deadline. Default 30 s.
	Timeout time.Duration

	// RetryBuffer is how many bytes of a streamed request are kept for a retry. Default 64 KiB; negative: none.
	RetryBuffer int
	// MaxCalls bounds the calls of a client connection. More get RESOURCE_EXHAUSTED. Default 16384.
	MaxCalls int
	// MaxRequestBytes and MaxResponseBytes bound the total that is buffered for a client connection. Calls beyond them get
	// RESOURCE_EXHAUSTED. Default 32 MiB each.
	MaxRequestBytes, MaxResponseBytes int
	// StreamWindow and ConnWindow are the flow-control windows for clients. Defaults 1 MiB and 16 MiB. Providers get
	// ConnWindow and half of StreamWindow.
	StreamWindow, ConnWindow int
	// SendBuffer is how much DATA may be queued for a full socket before streams must wait. Default 256 KiB.
	SendBuffer int
	// MaxBacklog bounds what is queued for a peer that does not read. Beyond it, the connection is closed. A provider
	// gets no new calls once a quarter of it is reached. Default 16 MiB.
	MaxBacklog int
	// MaxHeaderList bounds a header list: RFC 9113, section 6.5.2. Default 16 KiB.
	MaxHeaderList int
	// StallTimeout ends a call without a deadline if the client reads nothing of its complete response for this long. Default 60 s.
	StallTimeout time.Duration

	// MaxResets bounds the streams that a client may reset in ten seconds. Default twice MaxCalls, so that it can cancel
	// all its calls, and their retries.
	MaxResets int
	// PingAfter is how long a provider with calls in flight may be silent before it is pinged. PingTimeout is how long
	// the acknowledgement may take before the connection gets no new calls. Default 10 s each.
	PingAfter, PingTimeout time.Duration
}

func (o Options) withDefaults() Options {
	setDefault(&o.Budget, budget.New())
	setDefault(&o.MaxRequest, 4<<20)
	setDefault(&o.MaxResponse, 4<<20)
	setDefault(&o.Margin, 50*time.Millisecond)
	setDefault(&o.Timeout, 30*time.Second)
	setDefault(&o.RetryBuffer, 64<<10)
	setDefault(&o.MaxCalls, 16384)
	setDefault(&o.MaxRequestBytes, 32<<20)
	setDefault(&o.MaxResponseBytes, 32<<20)
	setDefault(&o.StreamWindow, 1<<20)
	setDefault(&o.ConnWindow, 16<<20)
	setDefault(&o.SendBuffer, 256<<10)
	setDefault(&o.MaxBacklog, 16<<20)
	setDefault(&o.MaxHeaderList, 16<<10)
	setDefault(&o.StallTimeout, 60*time.Second)
	setDefault(&o.MaxResets, 2*o.MaxCalls)
	setDefault(&o.PingAfter, 10*time.Second)
	setDefault(&o.PingTimeout, 10*time.Second)
	o.StreamWindow = max(o.StreamWindow, defaultWindow)
	o.ConnWindow = max(o.ConnWindow, defaultWindow)
	return o
}

func setDefault[T comparable](p *T, value T) {
	var zero T
	if *p == zero {
		*p = value
	}
}

// Handler decides where calls go. The group calls it from Receive, Ended, Tick, Flush and the methods of [Call], so it must be reentrant.
// It may call any method of the group except Flush and Tick.
type Handler interface {
	// Call is called for each new call. The handler must call Forward, Reply or Fail for it, now or later. Otherwise the
	// call ends at its deadline.
	Call(c *Call)
	// Forwarded is called once at the end of each attempt that Call.Forward has started. If the client has no response yet, the handler may
	// call Forward again, Reply, Fail or Hold. If it calls none of them, the client gets the outcome. A failure is passed on only if no
	// other attempt is in flight.
	Forwarded(c *Call, o Outcome)
	// TimerExpired is called at the time given to Call.SetTimer.
	TimerExpired(c *Call)
	// DeadlineExceeded is called when a call reaches its deadline without a response. Its attempts have ended. The
	// handler may call Reply or Fail. Otherwise the client gets DEADLINE_EXCEEDED.
	DeadlineExceeded(c *Call)
	// Ended is called once at the end of every call that was passed to Call. c must not be used afterwards.
	Ended(c *Call, e End)
	// EndTurn is called at the end of each iteration of the event loop, before the connections are flushed. Use it for batched work.
	EndTurn()
}

// Outcome is the result of one attempt to have a provider answer a call.
type Outcome struct {
	Provider *Provider
	Data     any // from ForwardOptions

	Code codes.Code
	Text string
	// FromProvider: Code is the provider's grpc-status. Otherwise mqedge chose it.
	FromProvider bool
	// Message is the response to a buffered call that ended with OK, without its prefix. It is valid during the
	// callback.
	Message    []byte
	Compressed bool // Message is compressed, as grpc-encoding says
	// Sent: a part of the call was, or may have been, written to the socket.
	Sent bool
	// Unprocessed: the provider has certainly not processed the call. It refused the stream, sent GOAWAY with a lower
	// stream ID, or was lost before anything was sent.
	Unprocessed bool
	// Abandoned: the provider sent GOAWAY, and then CANCELLED without a response header. During a graceful stop, Python's grpcio does that
	// to calls that it has not started. Unlike Unprocessed, this is no guarantee.
	Abandoned bool
	// ResponseStarted: the client has received a part of the response, so no other provider can be tried.
	ResponseStarted bool
	// Cancelled: mqedge ended the attempt, because the call was answered otherwise, was cancelled by the client, or
	// reached its deadline.
	Cancelled bool
	// OverBudget: mqedge ended the attempt, because it had no memory for the response.
	OverBudget bool
	Took       time.Duration
}

// End says how a call has ended.
type End struct {
	Code      codes.Code // sent to the client
	Cancelled bool       // by the client, or because its connection was lost
	Took      time.Duration
}
