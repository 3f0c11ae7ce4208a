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

// Source returns snapshots of the running process, which nobody modifies afterwards. API responses keep the order of its lists.
type Source interface {
	Listeners() []Listener
	Upstreams() []Upstream
	Members() []gossip.Member
	Announcements() announce.Status
	Certificates() []Certificate
	Drains() Drains
	Blocked() []Block
	FailedReload() *FailedReload     // Nil unless the latest reload has failed.
	Problems() []Problem             // What needs an operator's attention, the most severe first, for [Status].Attention.
	Failures() []string              // The failures of components, as text, for [Reload].Problems.
	LatestUpgrade() *upgrade.Report  // Nil if there was none.
	Successors() []container.Process // The processes in other containers that wait to replace this one, the newest first.
	Limits() limits.Usage
	// Connections returns how many connections match f, and up to limit of them. Each is read when the iterator reaches it.
	Connections(f group.Filter, limit int) (total int, conns iter.Seq[proxy.Connection])
	// Clients yields the filterable fields of each connection. A value is valid only until the next iteration.
	Clients() iter.Seq[*group.Client]
	Refused(refused.Filter) []refused.Entry      // The clients that were not served, the latest first.
	Reconnects(clientID string) reconnect.Report // The client ids that reconnect unusually often. "" matches all.
	DeviceHistory(clientID string) device.Report
	Reconnecting() int                     // How many client ids reconnect unusually often right now.
	Events(since uint64) journal.EventList // The events after the id since, or all if since is 0 or above the latest id.
	History(since uint64) journal.History  // Like Events, for the numbered samples.
	Day() journal.Day                      // The summary of the latest day's samples.
	Config() []byte                        // The configuration in effect, as YAML.
	Ready() (ready bool, reason string)    // A reason that comes with true is a warning.

	// FindDevice asks all edges about a client id, and waits some seconds for them.
	FindDevice(ctx context.Context, clientID string, o maintenance.FindOptions) DeviceSearch
	OtherEdges() int // How many other edges FindDevice would search.
}

// Control changes the running process. Its methods may be called concurrently. A target is an endpoint, a node or a host. local limits a
// command to this edge.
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
	// Drain stops new connections to a target, and begins to evict its clients. The error is an [intent.NotFoundError] if the
	// target names no endpoint, as for the next three methods.
	Drain(t intent.Target, how Drain) (maintenance.Change, error)
	// PreviewDrain returns what Drain would change, and changes nothing.
	PreviewDrain(t intent.Target, local bool) (maintenance.Change, error)
	// ForecastDrain returns how many clients Drain would move live, and how many would reconnect. It changes nothing.
	ForecastDrain(ctx context.Context, t intent.Target, local bool) (maintenance.Forecast, error)
	// Fitness returns what the checks of all edges say about the target and the other endpoints.
	Fitness(ctx context.Context, t intent.Target, local bool) (maintenance.Fitness, error)
	// Challenge logs in at the target with a wrong password, and at the other primary endpoints if the target accepts it.
	Challenge(ctx context.Context, t intent.Target) (Challenge, error)
	// Enable ends the drain of a target. Clients that were not evicted yet stay.
	Enable(t intent.Target, local bool) (maintenance.Change, error)
	// DrainProgress returns each edge's progress with a drain. command is the id that Drain has returned.
	DrainProgress(command string) (maintenance.Progress, error)
	// Rebalance spreads the connected clients of an upstream evenly over its endpoints, once. It returns the time over which
	// they are moved, and ignores how.Keep.
	Rebalance(upstream string, how Drain) (time.Duration, maintenance.Outcome, error)
	// CancelRebalance ends the manual rebalance of an upstream.
	CancelRebalance(upstream string, local bool) (maintenance.Outcome, error)
	// ForceReroute disconnects the clients that a listener's shares send to another upstream, even if that upstream cannot take them.
	ForceReroute(listener string, local bool) (maintenance.Outcome, error)
	// SetShare overrides the share of a listener's route: the percentage of clients that it sends to the upstream.
	SetShare(ctx context.Context, listener, upstream string, how ShareChange) (Rerouting, error)
	// Kick closes the connections of an MQTT client and returns how many there were.
	Kick(clientID string) int
	// Block closes the connections of an MQTT client, and refuses it for a time.
	Block(clientID string, duration time.Duration, local bool) (Blocking, error)
	// KickGroup closes the connections that match a filter, on all edges, and may block their group.
	KickGroup(context.Context, group.Filter, KickOptions) (Kicking, error)
	// Unblock ends the block that has this filter. The error is [intent.ErrNotBanned] if there is nothing to end.
	Unblock(group.Filter) error
	// Forget makes all edges and agents stop reporting a dead gossip member. The error is [gossip.ErrUnknownMember] if there is no such
	// member.
	Forget(member string) (Forgetting, error)
}

// Drain holds the options of a drain. The zero value evicts the clients over the time in the configuration.
type Drain = intent.How

// ShareChange holds [Control.SetShare]'s options.
type ShareChange struct {
	Share *int // In thousandths of a percent. Nil restores the share in the configuration file.
	Local bool // Only this edge applies the share.
}

// Rerouting is the result of [Control.SetShare].
type Rerouting struct {
	Listener string  `json:"listener"`
	Upstream string  `json:"upstream"`
	Share    float64 `json:"share"` // In percent, like Before.
	Before   float64 `json:"share_before"`
	Clients  int     `json:"clients"` // How many clients are evicted, on all edges.
	Over     float64 `json:"over_seconds"`
	Edges    int     `json:"edges"` // How many edges have applied the share.
	// Unsaved says why a restart will end the share. It is empty if the share is in the state file.
	Unsaved string `json:"unsaved,omitempty"`
}

// Options configure a Server. TokenFile and Logger are optional.
type Options struct {
	Source    Source
	Control   Control
	Gatherer  prometheus.Gatherer
	Version   Version
	Host      string       // This host's name.
	BindHost  string       // The host in admin.bind, which may be a name.
	TokenFile string       // Holds the bearer token that changes need. It is read for each request, so the token can be rotated.
	Logger    *slog.Logger // Nil means slog.Default().

	// ProtectReads requires a token for every request that shows data, also from root and for the metrics. It needs a TokenFile.
	ProtectReads bool
	// ReadTokenFile holds a second token, which allows neither changes nor profiles. It is optional, and needs a TokenFile.
	ReadTokenFile string

	// IsOwner decides which connections need no token. Nil means the function [IsOwner].
	IsOwner func(net.Conn) (bool, error)
	// TryEndpoints is called before /readyz asks the source. It may block for a moment, to find out whether an endpoint works. It may be nil.
	TryEndpoints func(context.Context)
	// WrapCommand wraps the handler of each authorized request that may change something. It may be nil.
	WrapCommand func(http.HandlerFunc) http.HandlerFunc
}

// writeTimeout limits the time from a request to the end of its response, so it includes the work of the handler. It must outlast the longest
// wait of a [Client]. Otherwise the server would finish a slow reload, but close the connection instead of responding, and the command would
// report "no answer: EOF" for a reload that has succeeded.
const writeTimeout = max(reloadTimeout, slowTimeout) + 30*time.Second

// Server serves the admin address.
type Server struct {
	o     Options
	grace time.Duration // How long running requests may take once the server shuts down.
}

// New makes a Server.
func New(o Options) *Server {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.IsOwner == nil {
		o.IsOwner = IsOwner
	}
	return &Server{o: o, grace: 2 * time.Second}
}

// Serve answers requests on l until ctx ends, and closes l. Requests under way then get two seconds before their connection is closed.
// What is allowed depends on whether l is bound to loopback.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	hs := &http.Server{
		Handler:           s.handler(boundToLoopback(l.Addr())),
		ConnContext:       s.withCaller,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		WriteTimeout:      writeTimeout, // pprof extends it by the seconds of the profile
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelWarn),

		DisableGeneralOptionsHandler: true, // Otherwise net/http would answer "OPTIONS *" without our checks.
	}
	served := make(chan error, 1)
	go func() { served <- hs.Serve(l) }()

	select {
	case err := <-served:
		_ = hs.Close() // The error from Serve matters more.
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
