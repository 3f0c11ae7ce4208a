package proxy

import (
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/web"
)

// Listener serves the connections of one entry of `listeners` in the configuration. Its counters and its connections
// survive [Listener.Configure].
type Listener struct {
	name      string
	created   time.Time
	relay     *relay.Relay
	log       *slog.Logger
	metrics   *Metrics
	settings  atomic.Pointer[Settings]
	retired   atomic.Bool              // see Retire
	successor atomic.Pointer[Listener] // replaces a retired listener; may be nil
	accessLog atomic.Pointer[accesslog.Log]

	conns   table
	serving sync.WaitGroup // counts each connection from its accept until it is logged
	lastID  atomic.Uint64

	limiter        limiter
	reclaimer      reclaimer    // closes clients that are slow to log in, to make room
	grpcConns      atomic.Int64 // counts only served connections
	onlyGRPC       atomic.Bool  // set in a shutdown, during which EMQX still needs its gRPC hooks
	connectPacer   *pacer       // for ConnectRate
	handshakePacer *pacer       // for FullHandshakes
	numRefusing    atomic.Int32 // connections over a limit that are being refused; see maxRefusing
	setups         sync.Pool    // holds *setup
	logRecords     sync.Pool    // holds *pooledRecord
	sharedTLS      tlsExtras    // TLS details that many clients have in common
	web            *web.Server  // for HTTP

	accepted       atomic.Uint64
	servedTotal    atomic.Uint64
	adopted        atomic.Uint64 // from the previous process, in an upgrade
	handedOver     atomic.Uint64 // to the next process
	acceptErrors   atomic.Uint64
	refused        counterMap[string] // by reason
	closed         counterMap[string] // by reason
	declined       counterMap[string] // endpoints' refusing CONNACKs, by the name of the code
	disconnects    counterMap[mqtt.Disconnect]
	failedRequests counterMap[string] // HTTP requests and gRPC calls, by reason
	closedEarly    atomic.Uint64      // by the endpoint; see [Stats].ClosedEarly
	bytes          relay.Counters
	clientsByRoute routeCounts
	handshakes     [numHandshakeResults]atomic.Uint64
	connacks       [256]atomic.Uint64 // by reason code
	lastRefusal    atomic.Pointer[string]
	refusedHistory refused.History
	logins         logins.Log
	outdatedTLS    outdatedClients          // Clients whose handshake the current settings would refuse.
	issuers        counterMap[certs.Issuer] // Served open connections, by the issuer of the client certificate.
	servedByKind   counterMap[connKind]     // Served open connections, by protocol, versions, cipher and upstream.

	moveStageTimeout time.Duration // 0 means the default of package livemove. Only tests set it.
	maxConnackDelay  time.Duration // Only tests change it.

	responseGraceEnd atomic.Pointer[time.Time] // For HTTP responses in a shutdown; see [SpareResponses].
}

// NewListener returns a listener with the settings s. The relay must be running while the listener serves clients.
func NewListener(name string, r *relay.Relay, m *Metrics, log *slog.Logger, s *Settings) *Listener {
	l := &Listener{name: name, created: time.Now(), relay: r, metrics: m, log: log.With("listener", name)}
	l.maxConnackDelay = maxConnackDelay
	l.limiter.perIP.byAddr = make(map[netip.Addr]int)
	l.reclaimer.budget, l.reclaimer.connLimit = r.Budget(), &l.limiter.total
	l.web = web.NewServer(l.log, r.Budget(), r.Guard())
	l.storeSettings(s)
	l.lastID.Store(uint64(l.created.UnixMicro())) // so that new ids do not collide with ids from the previous process
	l.logRecords.New = func() any { return new(pooledRecord) }
	l.connectPacer, l.handshakePacer = newPacer(&l.serving, s.ConnectRate), newPacer(&l.serving, s.FullHandshakes)
	return l
}

// Name returns the listener's name in the configuration.
func (l *Listener) Name() string { return l.name }

// Configure applies s to new connections. The limits in s also apply to connections that wait in a queue. The caller must not change s
// afterwards.
func (l *Listener) Configure(s *Settings) {
	l.storeSettings(s)
	l.connectPacer.configure(s.ConnectRate)
	l.handshakePacer.configure(s.FullHandshakes)
}

// Retire records that the listener was removed from the configuration. successor is the listener that its clients reach if they reconnect,
// or nil if there is none. Configure undoes Retire.
func (l *Listener) Retire(successor *Listener) {
	l.successor.Store(successor)
	l.retired.Store(true)
}

// settingsOnReconnect returns the settings that would apply if a client of the listener reconnected, or nil if no listener would take it.
func (l *Listener) settingsOnReconnect() *Settings {
	if l.retired.Load() {
		if l = l.successor.Load(); l == nil {
			return nil
		}
	}
	return l.settings.Load()
}

func (l *Listener) storeSettings(s *Settings) {
	l.settings.Store(s)
	l.retired.Store(false)
	l.web.Configure(web.Settings{
		HeaderTimeout: s.HandshakeTimeout, IdleTimeout: s.IdleTimeout, HealthPath: s.HealthPath, Ready: s.Ready, Challenge: s.Challenge,
	})
	l.limiter.total.configure(s.MaxConnections)
	l.reclaimer.maxAwaited.Store(int64(s.SlowClients))
}

// LogTo sets the access log for all connections that end from now on, also for those accepted before; nil means none.
func (l *Listener) LogTo(log *accesslog.Log) { l.accessLog.Store(log) }

// Wait returns when the last connection has ended. The caller must have stopped accepting connections.
func (l *Listener) Wait() { l.serving.Wait() }

// Refused returns the clients that were not served, the latest first.
func (l *Listener) Refused(f refused.Filter) []refused.Entry { return l.refusedHistory.Find(f) }

// RestoreRefused adds the clients that the previous process did not serve.
func (l *Listener) RestoreRefused(entries []refused.Entry) { l.refusedHistory.Restore(entries) }

// countDeclinedCode counts an endpoint's refusal by the name of its CONNACK code. The name is in lower case, because MQTT 3.1.1 and MQTT 5
// capitalise the same names differently.
func (l *Listener) countDeclinedCode(level, code byte) {
	l.declined.add(strings.ToLower(refused.ConnackName(level, code)))
}

func (l *Listener) countConnack(c *client) {
	if c.connackCode > noConnack {
		l.connacks[c.connackCode].Add(1)
	}
}
