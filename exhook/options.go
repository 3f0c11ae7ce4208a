package exhook

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Loop runs one grpcrelay group: all of its events, one at a time.
type Loop interface {
	// Do runs f as an event of the group, and then sends what f queued. It may return before f has run. It returns
	// false, and drops f, when the loop has ended. It must not be called from within the group.
	Do(f func(*grpcrelay.Group)) bool
	// AddProvider takes ownership of a dialled connection, calls begun in the group, and carries the connection until it
	// ends. It may return at once, or when the connection has ended. If it returns an error, begun was not called and nc
	// is closed.
	AddProvider(nc net.Conn, o grpcrelay.ProviderOptions, begun func(*grpcrelay.Provider)) error
}

// Options of an upstream. Its Settings may change later.
type Options struct {
	Name   string // for logs and the status
	Pool   *balancer.Pool
	Logger *slog.Logger // nil: none
	// Budget is charged for calls and for notifications that wait. Nil: no bounds.
	Budget *budget.Budget
	// State is what [Upstream.State] of the previous process returned. It replaces the state file. Nil: there is none.
	State []byte
	// Observed is called in the loop when [Upstream.Observations] shows that a node has lost or regained its hooks. It may be nil.
	Observed func()
	// HoldNotifications keeps acknowledged notifications until [Upstream.AddNotifications], because the previous process may have older ones.
	HoldNotifications bool
	Settings
}

// Settings may be replaced by [Upstream.Configure], except that Hooks must stay nil or not nil.
type Settings struct {
	// Dial connects to an endpoint. It must limit the time for that itself.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	TLS  bool // Dial returns TLS connections; only sets the :scheme of requests
	// Authority returns the :authority of the calls to an endpoint. Nil: its address.
	Authority func(addr string) string
	// Calls has the headers of the upstream's own calls. With Hooks, all calls get its common headers and its prefix.
	Calls forwarded.Calls
	// HashHeader names the metadata field (lower case) that keeps calls together if the pool hashes. Hooks use the client id instead.
	HashHeader string
	// Retries is how many other providers are tried. Hooks that a provider did not process do not count, nor do calls that crossed a GOAWAY.
	Retries int
	// Hooks enables the handling of ExHook. Nil: all calls are treated alike.
	Hooks *Hooks
}

// Hooks configures the handling of ExHook. The zero value is usable.
type Hooks struct {
	// Configured hooks are always part of the response to OnProviderLoaded. hook.CheckSpecs must accept them.
	Configured []hook.Spec
	// StateFile keeps the merged response and the EMQX nodes over a restart. "": no file.
	StateFile string
	// Timeout bounds a call. 0: EMQX's own deadline, less a margin.
	Timeout time.Duration
	// HedgeAfter is when a second provider is asked as well, for authenticate and authorize only. 0: never.
	HedgeAfter time.Duration
	// RetryCancelled treats a hook as unprocessed if the provider abandoned it; see [grpcrelay.Outcome].
	RetryCancelled bool
	// OnFailure is the response when no provider gave one. hook.ParseFallback checks which are allowed.
	OnFailure map[hook.Hook]hook.Fallback
	// EarlyAck lists the notifications that are acknowledged before delivery. EarlyAckQueue bounds how many may wait. Default 65536.
	EarlyAck      []hook.Hook
	EarlyAckQueue int
	// HideTakeovers keeps the calls for which [hook.ReportsTakeover] holds from the providers.
	HideTakeovers bool
	// CallAs is the protocol version in which providers are called, where hook.Method.In can convert. 0: it is negotiated.
	CallAs hook.Version
	// MaxMessage bounds requests and responses, in bytes. Larger ones get the response of OnFailure. Default 4 MiB.
	MaxMessage int
	Limits     Limits
}

// Limits are upper bounds for the limit that follows each provider's capacity. In addition, a quarter of a provider's
// MAX_CONCURRENT_STREAMS is reserved for deciding calls.
type Limits struct {
	// Deciding (authenticate, authorize), Publish (message.publish, message.ingress) and Notifying (the rest) bound the calls in flight
	// of a class at each provider. The default is 16384, because a bound that is reached reorders calls before any has expired.
	Deciding, Publish, Notifying int
	// Waiting bounds how many calls of each priority may wait for a provider. Default 16384.
	Waiting int
}

func (l Limits) withDefaults() Limits {
	set(&l.Deciding, 16384)
	set(&l.Publish, 16384)
	set(&l.Notifying, 16384)
	set(&l.Waiting, 16384)
	return l
}

func set(p *int, value int) {
	if *p <= 0 {
		*p = value
	}
}

const (
	// margin is how long before EMQX's deadline a call ends, at most a tenth of it. EMQX's deadline starts before the request is sent.
	margin = 250 * time.Millisecond
	// loadTimeout bounds OnProviderLoaded and OnProviderUnloaded at a provider.
	loadTimeout = 5 * time.Second
	// waitTime is how long after the loss of a provider calls still wait for it, and how long EMQX's OnProviderLoaded
	// waits for providers when there is a response without them.
	waitTime = time.Second
	// outageTime replaces waitTime for hooks whose response EMQX acts on; each of these calls waits until its deadline. EMQX
	// caches a failed client.authorize as "deny" for a minute, so a short outage must not fail it. After this time the outage
	// is not short, and a quick failure serves clients better than a slow one.
	outageTime = 30 * time.Second
	// unloadedFor is how long OnProviderUnloaded waits for a provider.
	unloadedFor = 10 * time.Second
	// lateCalls is how long calls that a node began before its OnProviderUnloaded may still arrive.
	lateCalls = time.Second
	// deliveryTimeout bounds one attempt to deliver an acknowledged notification. It is long because nobody waits for
	// it, and a retry may deliver it twice.
	deliveryTimeout = 30 * time.Second
	tickEvery       = 100 * time.Millisecond
)

// rules are settings prepared for use by every call. The parts of an upstream share them, and only Configure replaces their content.
type rules struct {
	*Settings            // They never change, so other goroutines may read them.
	timeout              time.Duration
	hedge                time.Duration
	callAs               hook.Version
	onFailure            [hookSlots]hook.Fallback
	early                [hookSlots]bool
	hideTakeovers        bool
	maxNotifications     int
	maxNotificationBytes int // of all notifications that wait
	maxMessage           int
	limits               [classes]int
	waiting              int
	specs                []hook.Spec
	stateFile            string
	ownHeader            *grpcrelay.Header // of OnProviderLoaded and OnProviderUnloaded, each of which brings its own path
}

// hookSlots is larger than any hook.Hook.
const hookSlots = 32

func newRules(s Settings) *rules {
	r := &rules{Settings: &s, waiting: Limits{}.withDefaults().Waiting, maxMessage: 4 << 20}
	r.Retries = max(r.Retries, 0)
	if r.Authority == nil {
		r.Authority = func(addr string) string { return addr }
	}
	h := s.Hooks
	if h == nil {
		return r
	}
	r.ownHeader = grpcrelay.NewHeader("").With(s.Calls.Own)
	limits := h.Limits.withDefaults()
	r.timeout, r.hedge, r.callAs = h.Timeout, h.HedgeAfter, h.CallAs
	r.waiting, r.maxNotifications, r.specs, r.stateFile = limits.Waiting, h.EarlyAckQueue, h.Configured, h.StateFile
	r.hideTakeovers = h.HideTakeovers
	set(&r.maxNotifications, 65536)
	if h.MaxMessage > 0 {
		r.maxMessage = h.MaxMessage
	}
	r.maxNotificationBytes = max(64<<20, 2*r.maxMessage)
	r.limits = [classes]int{deciding: limits.Deciding, publish: limits.Publish, notifying: limits.Notifying}
	for name, f := range h.OnFailure {
		r.onFailure[name] = f
	}
	for _, name := range h.EarlyAck {
		r.early[name] = name.Class() == hook.Notifying
	}
	return r
}

// rewrite is applied when a call is sent. A notification may have waited since before a reload or an upgrade that has changed a token.
func (r *rules) rewrite(h *grpcrelay.Header, path string) (*grpcrelay.Header, string) {
	return h.With(r.Calls.Common), r.Calls.AddPath + path
}

// versionFor returns the version in which providers get the calls of a method.
func (r *rules) versionFor(m hook.Method) hook.Version {
	if r.callAs != 0 {
		if _, ok := m.In(r.callAs); ok {
			return r.callAs
		}
	}
	return m.Version
}

// loadedAs returns the version in which providers get OnProviderLoaded.
func (r *rules) loadedAs(v hook.Version) hook.Version {
	return r.versionFor(hook.Method{Version: v, Hook: hook.ProviderLoaded})
}

// class is the unit of Limits.
type class uint8

const (
	deciding class = iota
	publish
	notifying
	general // not a hook; has no limit

	classes
)

func classOf(h hook.Hook) class {
	switch {
	case h == hook.None:
		return general
	case h == hook.MessagePublish, h == hook.MessageIngress:
		return publish
	case h.Class() == hook.Deciding:
		return deciding
	}
	return notifying
}
