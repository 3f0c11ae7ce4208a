package admin

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Source returns snapshots, which neither side changes afterwards. The answers have its order.
type Source interface {
	Listeners() []Listener
	Upstreams() []Upstream
	Members() []gossip.Member
	Announcements() announce.Status
	Certificates() []Certificate
	Drains() Drains
	Blocked() []Block
	FailedReload() *FailedReload     // nil unless the latest reload has failed
	Problems() []Problem             // The list of problems, the most severe first.
	Failures() []string              // For [Status].Problems.
	LatestUpgrade() *upgrade.Report  // nil if there was none
	Successors() []container.Process // Those that wait in other containers, the newest first.
	Limits() limits.Usage
	// Connections returns how many match, and up to limit of them, each as it is when the iterator reaches it.
	Connections(f group.Filter, limit int) (total int, some iter.Seq[proxy.Connection])
	// Clients returns what filters compare of each connection. A value is valid until the next one.
	Clients() iter.Seq[*group.Client]
	Refused(refused.Filter) []refused.Entry      // clients that were not served, the latest first
	Reconnects(clientID string) reconnect.Report // client ids that reconnect unusually often; "" matches all
	DeviceHistory(clientID string) device.Report
	Reconnecting() int                     // how many of them still do
	Events(since uint64) journal.EventList // those with a greater id; all when since is 0 or was never reached
	History(since uint64) journal.History  // the samples after that number; likewise
	Day() journal.Day                      // the summary of the samples of the latest day
	Config() []byte                        // the configuration in effect, as YAML
	Ready() (bool, string)                 // with the reason why not, or what is missing although it is ready

	// FindDevice asks all edges about a client id, and waits some seconds for them.
	FindDevice(ctx context.Context, clientID string, o maintenance.FindOptions) DeviceSearch
	OtherEdges() int // How many other edges that search concerns.
}

// Control changes the running process. Its methods may be called concurrently.
type Control interface {
	// Reload reads the configuration again, and returns how it differs from the previous one. After an error nothing has changed, and
	// each line of its text is one problem. It must not wait for the end of the admin server that called it.
	Reload(context.Context) (Reload, error)
	// Upgrade starts the program again, which then takes the place of this process. It does not wait for that. An error says why the
	// process cannot be upgraded.
	Upgrade(context.Context) error
	// Reopen opens the log files again. After an error the old ones stay in use.
	Reopen(context.Context) error
	// Stop begins to drain the process, which then ends. It does not wait for that.
	Stop(context.Context) error
	// Drain stops new connections to an endpoint or a host, and begins to evict its clients. The error is an [intent.NotFoundError] if the
	// target names no endpoint, as for the next three methods.
	Drain(t intent.Target, how Drain) (maintenance.Change, error)
	// PreviewDrain returns what Drain would change, and changes nothing.
	PreviewDrain(t intent.Target, local bool) (maintenance.Change, error)
	// ForecastDrain returns how the clients of all edges would leave in such a drain, and changes nothing.
	ForecastDrain(ctx context.Context, t intent.Target, local bool) (maintenance.Forecast, error)
	// Fitness returns what the checks of all edges say about the target and the other endpoints.
	Fitness(ctx context.Context, t intent.Target, local bool) (maintenance.Fitness, error)
	// Challenge logs in at the target with a wrong password, and at the other primary endpoints if the target accepts it.
	Challenge(ctx context.Context, t intent.Target) (Challenge, error)
	// Enable puts an endpoint or a host back into use, with local on this edge alone. Clients that were not evicted yet stay.
	Enable(t intent.Target, local bool) (maintenance.Change, error)
	// DrainProgress returns how far all edges are with the command that Drain has returned.
	DrainProgress(command string) (maintenance.Progress, error)
	// Rebalance spreads the connected clients of an upstream evenly over its endpoints, once, over a time that it returns. It ignores how.Keep.
	Rebalance(upstream string, how Drain) (time.Duration, maintenance.Outcome, error)
	// CancelRebalance ends the manual rebalance of an upstream.
	CancelRebalance(upstream string, local bool) (maintenance.Outcome, error)
	// ForceReroute forces the move that the shares of a listener have caused.
	ForceReroute(listener string, local bool) (maintenance.Outcome, error)
	// SetShare sets the share of a listener's route to an upstream by hand.
	SetShare(ctx context.Context, listener, upstream string, how ShareChange) (Rerouting, error)
	// Kick closes the connections of an MQTT client and returns how many there were.
	Kick(clientID string) int
	// Block closes the connections of an MQTT client, and refuses it for a time: on all edges, or with local on this edge alone.
	Block(clientID string, lasts time.Duration, local bool) (Blocking, error)
	// KickGroup closes the connections that match a filter, on all edges, and may block their group.
	KickGroup(context.Context, group.Filter, KickOptions) (Kicking, error)
	// Unblock ends the block that has this filter. The error is [intent.ErrNotBanned] if there is nothing to end.
	Unblock(group.Filter) error
	// Forget ends the problem of a dead gossip member on all edges and agents. The error is [gossip.ErrUnknownMember] if there is no such member.
	Forget(member string) (Forgetting, error)
}

// Drain is how an endpoint is drained. The zero value evicts its clients over the time in the configuration.
type Drain = intent.How

// ShareChange is how a share is set.
type ShareChange struct {
	Share *int // in thousandths of a percent; nil means that of the file
	Local bool // on this edge alone
}

// Rerouting is the effect of a share that was set by hand.
type Rerouting struct {
	Listener string  `json:"listener"`
	Upstream string  `json:"upstream"`
	Share    float64 `json:"share"` // in percent, like Before
	Before   float64 `json:"share_before"`
	Clients  int     `json:"clients"` // that are evicted, on all edges
	Over     float64 `json:"over_seconds"`
	Edges    int     `json:"edges"` // that have followed
	// Unsaved says why a restart will end the share. It is empty if the share is in the state file.
	Unsaved string `json:"unsaved,omitempty"`
}

// Options configure a Server. TokenFile and Logger are optional.
type Options struct {
	Source    Source
	Control   Control
	Gatherer  prometheus.Gatherer
	Version   Version
	Host      string       // the name of the host
	TokenFile string       // holds the bearer token for changing calls; read for each, so it can be replaced
	Logger    *slog.Logger // nil = slog.Default()

	// ProtectReads requires the token for every request that shows data. It needs a TokenFile.
	ProtectReads bool
	// ReadTokenFile holds a second token, which allows neither changes nor profiles. It is optional, and needs a TokenFile.
	ReadTokenFile string

	// TryEndpoints is called before /readyz asks the source. It may block for a moment, to find out whether an endpoint works. It may be nil.
	TryEndpoints func(context.Context)
	// WrapCommand wraps the handler of each authorized request that may change something. It may be nil.
	WrapCommand func(http.HandlerFunc) http.HandlerFunc
}

// writeTimeout limits the time from a request to the end of its response, so it includes the work of the handler. It must outlast the longest
// wait of a [Client]. Otherwise the server would finish a slow reload, but close the connection instead of responding, and the command would
// report "no answer: EOF" for a reload that has succeeded.
const writeTimeout = max(reloadTimeout, groupTimeout) + 30*time.Second

// Server serves the admin address.
type Server struct {
	o     Options
	grace time.Duration // for requests under way when the server ends
}

// New makes a Server.
func New(o Options) *Server {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return &Server{o: o, grace: 2 * time.Second}
}

// Serve answers requests on l until ctx ends, and closes l. Requests under way then get two seconds before their connection is closed.
// What is allowed depends on whether l is bound to loopback.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	hs := &http.Server{
		Handler:           s.handler(boundToLoopback(l.Addr())),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      writeTimeout, // pprof extends it by the seconds of the profile
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelWarn),

		// net/http's own handler for "OPTIONS *" calls MaxBytesReader, in which a race can crash the process before Go 1.27.4 (GO-2026-6859).
		DisableGeneralOptionsHandler: true,
	}
	served := make(chan error, 1)
	go func() { served <- hs.Serve(l) }()

	select {
	case err := <-served:
		_ = hs.Close() // the error that matters is the one of accepting
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.Background(), s.grace)
	defer cancel()
	err := hs.Shutdown(grace)
	if errors.Is(err, context.DeadlineExceeded) {
		err = hs.Close()
	}
	<-served
	return err
}

func boundToLoopback(a net.Addr) bool {
	tcp, ok := a.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}
