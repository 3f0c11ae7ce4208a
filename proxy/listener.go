package proxy

import (
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/accesslog"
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

	places         atomic.Int64 // counts towards MaxConnections
	waiting        waitingList  // for one of the places
	halfOpen       atomic.Int64 // counts towards MaxHalfOpen
	callers        atomic.Int64 // connections for gRPC calls that are served
	onlyCalls      atomic.Bool  // the process is stopping, and accepts connections only for them
	awaited        awaited      // for SlowClients
	connectPacer   *pacer       // for ConnectRate
	handshakePacer *pacer       // for FullHandshakes
	refusing       atomic.Int32 // connections over a limit that are being refused; see maxRefusing
	setupPool      sync.Pool    // of *setupState
	scratchPool    sync.Pool    // of *scratchBuffers
	records        sync.Pool    // of *pooledRecord
	tlsExtras      tlsExtras
	web            *web.Server // for HTTP

	mu    sync.Mutex
	perIP map[netip.Addr]int // only connections accepted under a limit

	accepted       atomic.Uint64
	adopted        atomic.Uint64 // from another process
	moved          atomic.Uint64 // to another process
	acceptErrors   atomic.Uint64
	refused        reasons
	closed         reasons
	declined       reasons // by the name of the code in an endpoint's CONNACK
	failedRequests reasons
	closedEarly    atomic.Uint64
	bytes          relay.Counters
	taken          taken
	handshakes     [handshakeResults]atomic.Uint64
	connacks       [256]atomic.Uint64
	lastRefusal    atomic.Pointer[string]
	unserved       refused.History
	census         census

	stageTimeout time.Duration // Of live moves; 0 means the default. Tests change it.
}

// NewListener returns a listener with the settings s. The relay must run while it serves.
func NewListener(name string, r *relay.Relay, m *Metrics, log *slog.Logger, s *Settings) *Listener {
	l := &Listener{name: name, began: time.Now(), relay: r, metrics: m, log: log.With("listener", name), perIP: make(map[netip.Addr]int)}
	l.web = web.NewServer(l.log, r.Budget())
	l.use(s)
	l.lastID.Store(uint64(l.began.UnixMicro())) // so that ids stay unique when connections of another process come
	l.setupPool.New = func() any { return new(setupState) }
	l.scratchPool.New = func() any { return new(scratchBuffers) }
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
	l.admitWaiting()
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
	l.web.Configure(s.web())
}

// LogTo sets the access log for all connections that end from now on, also for those accepted before; nil means none.
func (l *Listener) LogTo(log *accesslog.Log) { l.accessLog.Store(log) }

// Wait returns when the last connection has ended. No more may be accepted.
func (l *Listener) Wait() { l.serving.Wait() }

func (l *Listener) accept(stream *relay.Conn) {
	l.accepted.Add(1)
	c := newConn(l, stream)
	l.serving.Add(1)
	l.conns.add(c)
	l.relay.Go(stream, c.serve)
}

// take adds a connection to places. It returns false if limit is reached; a limit of 0 means none. Release the place
// with Add(-1).
func take(places *atomic.Int64, limit int) bool {
	for {
		n := places.Load()
		if limit > 0 && n >= int64(limit) {
			return false
		}
		if places.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// takePlaceOf counts a connection from a. It returns false if limit is reached. Release the place with
// releasePlaceOf.
func (l *Listener) takePlaceOf(a netip.Addr, limit int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.perIP[a] >= limit {
		return false
	}
	l.perIP[a]++
	return true
}

func (l *Listener) releasePlaceOf(a netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.perIP[a]--; l.perIP[a] <= 0 {
		delete(l.perIP, a)
	}
}

// reasons counts connections by reason.
type reasons struct {
	mu     sync.Mutex
	counts map[string]uint64
}

func (r *reasons) add(reason string) {
	r.mu.Lock()
	if r.counts == nil {
		r.counts = make(map[string]uint64)
	}
	r.counts[reason]++
	r.mu.Unlock()
}

func (r *reasons) snapshot() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]uint64, len(r.counts))
	maps.Copy(out, r.counts)
	return out
}
