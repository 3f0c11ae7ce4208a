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
	began     time.Time
	relay     *relay.Relay
	log       *slog.Logger
	metrics   *Metrics
	settings  atomic.Pointer[Settings]
	retired   atomic.Bool              // see Retire
	successor atomic.Pointer[Listener] // of a retired one; nil without any
	accessLog atomic.Pointer[accesslog.Log]

	conns   table
	serving sync.WaitGroup // connections, from accept to the access log
	lastID  atomic.Uint64

	limiter        limiter
	reclaimer      reclaimer
	callers        atomic.Int64 // connections for gRPC calls that are served
	onlyCalls      atomic.Bool  // the process is stopping, and accepts connections only for them
	connectPacer   *pacer       // for ConnectRate
	handshakePacer *pacer       // for FullHandshakes
	refusing       atomic.Int32 // connections over a limit that are being refused; see maxRefusing
	setups         sync.Pool    // of *setup
	records        sync.Pool    // of *pooledRecord
	tlsExtras      tlsExtras
	web            *web.Server // for HTTP

	accepted       atomic.Uint64
	served         atomic.Uint64
	adopted        atomic.Uint64 // from another process
	handedOver     atomic.Uint64 // to another process
	acceptErrors   atomic.Uint64
	refused        tally[string]
	closed         tally[string]
	declined       tally[string] // by the name of the code in an endpoint's CONNACK
	disconnects    tally[mqtt.Disconnect]
	failedRequests tally[string]
	closedEarly    atomic.Uint64
	bytes          relay.Counters
	taken          routeTally
	handshakes     [handshakeResults]atomic.Uint64
	connacks       [256]atomic.Uint64
	lastRefusal    atomic.Pointer[string]
	unserved       refused.History
	logins         logins.Log
	outdated       outdatedClients
	issuers        tally[certs.Issuer] // Of the certificates of the served connections.
	census         tally[usage]        // The served connections, so that a scrape need not visit each of them.

	stageTimeout time.Duration // Of live moves; 0 means the default. Tests change it.

	responsesUntil atomic.Pointer[time.Time] // See [SpareResponses].
}

// NewListener returns a listener with the settings s. The relay must run while it serves.
func NewListener(name string, r *relay.Relay, m *Metrics, log *slog.Logger, s *Settings) *Listener {
	l := &Listener{name: name, began: time.Now(), relay: r, metrics: m, log: log.With("listener", name)}
	l.limiter.perIP.by = make(map[netip.Addr]int)
	l.reclaimer.budget, l.reclaimer.connLimit = r.Budget(), &l.limiter.total
	l.web = web.NewServer(l.log, r.Budget(), r.Guard())
	l.use(s)
	l.lastID.Store(uint64(l.began.UnixMicro())) // so that ids stay unique when connections of another process come
	l.records.New = func() any { return new(pooledRecord) }
	l.connectPacer, l.handshakePacer = newPacer(&l.serving, s.ConnectRate), newPacer(&l.serving, s.FullHandshakes)
	return l
}

// Name returns the listener's name in the configuration.
func (l *Listener) Name() string { return l.name }

// Configure applies s to connections accepted from now on, and its limits also to those that wait. The caller must not
// change s afterwards.
func (l *Listener) Configure(s *Settings) {
	l.use(s)
	l.connectPacer.configure(s.ConnectRate)
	l.handshakePacer.configure(s.FullHandshakes)
}

// Retire records that the listener was removed from the configuration. If its clients connect again, they reach the successor, or nothing if
// that is nil. Configure undoes it.
func (l *Listener) Retire(successor *Listener) {
	l.successor.Store(successor)
	l.retired.Store(true)
}

// nextSettings returns the settings that a client of the listener would meet if it connected again, or nil if it could not.
func (l *Listener) nextSettings() *Settings {
	if l.retired.Load() {
		if l = l.successor.Load(); l == nil {
			return nil
		}
	}
	return l.settings.Load()
}

func (l *Listener) use(s *Settings) {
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

// Wait returns when the last connection has ended. No more may be accepted.
func (l *Listener) Wait() { l.serving.Wait() }

// Refused returns the clients that were not served, the latest first.
func (l *Listener) Refused(f refused.Filter) []refused.Entry { return l.unserved.Find(f) }

// RestoreRefused adds the clients that the previous process did not serve.
func (l *Listener) RestoreRefused(entries []refused.Entry) { l.unserved.Restore(entries) }

// countCode counts a refusal by the name of its code. That is in lower case, because MQTT 3.1.1 and MQTT 5 capitalise the same names differently.
func (l *Listener) countCode(level, code byte) {
	l.declined.add(strings.ToLower(refused.ConnackName(level, code)))
}

func (l *Listener) countConnack(c *client) {
	if c.connackCode >= 0 {
		l.connacks[c.connackCode].Add(1)
	}
}
