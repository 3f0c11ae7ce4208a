package proxy

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/route"
)

var quiet = slog.New(slog.DiscardHandler)

// rig is a listener at work with everything real around it. When the test ends
// it checks that nothing was left behind.
type rig struct {
	*Listener
	socket *Socket
	addr   string
	pool   *balancer.Pool
	log    string
	served chan struct{}
}

// settings are those of a listener that a test changes to its needs. No test waits for as long as these timeouts.
func settings(p Protocol) *Settings {
	return &Settings{
		Protocol:         p,
		Route:            Route{Dialer: dial.Dialer{Timeout: time.Minute}, ConnackTimeout: time.Minute},
		HandshakeTimeout: time.Minute,
		ProxyTimeout:     time.Minute,
		ConnectTimeout:   time.Minute,
		MaxConnectSize:   64 << 10,
		IdleTimeout:      time.Minute,
		SendDisconnect:   true, // so that tests see where in the stream a connection was closed, and why
		TemporaryConnack: true, // likewise for refusals
	}
}

func newRig(t testing.TB, s *Settings, endpoints ...string) *rig {
	t.Helper()
	r := prepareRig(t, "127.0.0.1:0", s, endpoints...)
	r.serve()
	return r
}

// prepareRig does everything but take connections.
func prepareRig(t testing.TB, bind string, s *Settings, endpoints ...string) *rig {
	t.Helper()
	return prepareRigOn(t, carrier, bind, s, endpoints...)
}

func prepareRigOn(t testing.TB, carrier *relay.Relay, bind string, s *Settings, endpoints ...string) *rig {
	t.Helper()
	r := &rig{pool: newPool(endpoints...), log: filepath.Join(t.TempDir(), "access.log"), served: make(chan struct{})}
	if s.Route.Upstream == nil {
		s.Route.Name, s.Route.Upstream = "test", r.pool
	}
	format, err := accesslog.Compile("json")
	must.Succeed(t, err)
	log, err := accesslog.Open(r.log, accesslog.Options{Format: format, Logger: quiet})
	must.Succeed(t, err)

	ctx, cancel := context.WithCancel(context.Background())
	logged := make(chan struct{})
	go func() { defer close(logged); log.Run(ctx) }()

	r.Listener = NewListener("test", carrier, NewMetrics(func() []*Listener { return []*Listener{r.Listener} }), quiet, s)
	r.maxConnackDelay = time.Hour
	r.Listener.LogTo(log)
	r.socket, err = Bind(bind, carrier, s.TCP, quiet)
	must.Succeed(t, err)
	r.socket.Assign(r.Listener)
	r.addr = r.socket.Addr().String()
	t.Cleanup(func() {
		r.socket.Close()
		<-r.served
		CloseAll([]*Listener{r.Listener}, "test_over")
		r.Wait()
		r.checkNothingIsLeft(t)
		cancel()
		<-logged
	})
	return r
}

// runRelay returns a relay that runs until the test ends.
func runRelay(t testing.TB, o relay.RelayOptions) *relay.Relay {
	t.Helper()
	r, err := relay.New(o)
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return r
}

func (r *rig) serve() {
	go func() { defer close(r.served); r.socket.Serve() }()
}

func newPool(endpoints ...string) *balancer.Pool {
	p := balancer.New("test", balancer.Options{Policy: balancer.RoundRobin})
	set := make([]balancer.Endpoint, len(endpoints))
	for i, addr := range endpoints {
		set[i].Addr = addr
	}
	p.Update(set)
	return p
}

func (r *rig) checkNothingIsLeft(t testing.TB) {
	t.Helper()
	s := r.Stats()
	var ended uint64
	for _, m := range []map[string]uint64{s.Refused, s.Closed} {
		for _, n := range m {
			ended += n
		}
	}
	if ended+s.HandedOver != s.Accepted+s.Adopted {
		t.Errorf("%d connections were accepted, %d adopted, %d refused or closed, %d moved: %+v", s.Accepted, s.Adopted, ended, s.HandedOver, s)
	}
	for _, counts := range []map[string]int{s.TLSVersions, s.MQTTVersions} {
		for version, n := range counts {
			if n != 0 {
				t.Errorf("%d connections of version %s are counted after the end", n, version)
			}
		}
	}
	r.limiter.perIP.mu.Lock()
	defer r.limiter.perIP.mu.Unlock()
	taken := r.limiter.total.inUse.Load()
	if s.Active != 0 || taken != 0 || len(r.limiter.perIP.byAddr) != 0 || s.HalfOpen != 0 || s.Waiting != 0 || s.WaitingFull != 0 {
		t.Errorf("%d active, %d places taken, by address %v, after the end: %+v", s.Active, taken, r.limiter.perIP.byAddr, s)
	}
	if set := r.settings.Load().Route.Dialer.Sources; set != nil {
		for _, p := range set.Pairs() {
			if p.Used != 0 {
				t.Errorf("source ports were not given back: %+v", p)
			}
		}
	}
	testwait.For(t, func() string { // ReverseProxy closes an upgraded connection in a goroutine of its own.
		for _, e := range r.pool.Status().Endpoints {
			if e.Connections != 0 {
				return fmt.Sprintf("%d leases on %s were not given back", e.Connections, e.Address)
			}
		}
		return ""
	})
}

// dial connects to the listener. Writes leave at once, each in a segment.
func (r *rig) dial(t testing.TB) *net.TCPConn {
	t.Helper()
	return r.dialFrom(t, "")
}

// dialFrom connects from a loopback address, or ends the test on a system that has no choice of them.
func (r *rig) dialFrom(t testing.TB, source string) *net.TCPConn {
	t.Helper()
	d := net.Dialer{Timeout: testTimeout}
	if source != "" {
		testneed.LoopbackAddresses(t)
		d.LocalAddr = &net.TCPAddr{IP: net.ParseIP(source)}
	}
	c, err := d.Dial("tcp", r.addr)
	must.Succeed(t, err)
	c.SetDeadline(time.Now().Add(testTimeout))
	t.Cleanup(func() { c.Close() })
	return c.(*net.TCPConn)
}

// line is one of the access log.
type line struct {
	RemoteAddr        string  `json:"remote_addr"`
	ProxyProtocolAddr string  `json:"proxy_protocol_addr"`
	ForwardedAddr     string  `json:"forwarded_addr"`
	Status            int     `json:"status"`
	Reason            string  `json:"reason"`
	SessionTime       float64 `json:"session_time"`
	BytesSent         int     `json:"bytes_sent"`
	BytesReceived     int     `json:"bytes_received"`
	UpstreamAddr      string  `json:"upstream_addr"`
	UpstreamSent      int     `json:"upstream_bytes_sent"`
	UpstreamReceived  int     `json:"upstream_bytes_received"`
	Protocol          string  `json:"ssl_protocol"`
	Cipher            string  `json:"ssl_cipher"`
	ServerName        string  `json:"ssl_server_name"`
	ClientCN          string  `json:"ssl_client_s_dn_cn"`
	ClientID          string  `json:"mqtt_client_id"`
	Username          string  `json:"mqtt_username"`
	Version           string  `json:"mqtt_version"`
	KeepAlive         int     `json:"mqtt_keepalive"`
	Connack           *int    `json:"connack_code"`
	DisconnectBy      string  `json:"disconnect_by"`
	Method            string  `json:"request_method"`
	URI               string  `json:"uri"`
	Host              string  `json:"host"`
	HTTP              string  `json:"server_protocol"`
	Error             string  `json:"error"`
}

// lines waits for n lines of the access log.
func (r *rig) lines(t testing.TB, n int) []line {
	t.Helper()
	var text []byte
	testwait.Until(t, "a line in the access log", func() bool {
		text, _ = os.ReadFile(r.log)
		return bytes.Count(text, []byte("\n")) >= n
	})
	var out []line
	for text := range strings.Lines(string(text)) {
		var l line
		must.Succeed(t, json.Unmarshal([]byte(text), &l))
		out = append(out, l)
	}
	return out
}

// wantRefused waits for the end of the only connection there was.
func (r *rig) wantRefused(t testing.TB, reason string, status int) {
	t.Helper()
	got := r.lines(t, 1)[0]
	if got.Reason != reason || got.Status != status {
		t.Errorf("access log: %d %s, want %d %s", got.Status, got.Reason, status, reason)
	}
	if s := r.Stats(); s.Refused[reason] != 1 || len(s.Refused) != 1 || len(s.Closed) != 0 {
		t.Errorf("refused %v, closed %v; want one refused for %s", s.Refused, s.Closed, reason)
	}
}

// wantClosed waits for the end of the only connection there was.
func (r *rig) wantClosed(t testing.TB, reason string) line {
	t.Helper()
	got := r.lines(t, 1)[0]
	if got.Reason != reason || got.Status != 200 {
		t.Errorf("access log: %d %s, want 200 %s", got.Status, got.Reason, reason)
	}
	if s := r.Stats(); s.Closed[reason] != 1 || len(s.Closed) != 1 || len(s.Refused) != 0 {
		t.Errorf("refused %v, closed %v; want one closed for %s", s.Refused, s.Closed, reason)
	}
	return got
}

// list describes up to limit connections of a client id; 0 means all.
func (r *rig) list(clientID string, limit int) []Connection {
	if limit == 0 {
		limit = math.MaxInt
	}
	_, some := r.Connections(group.Filter{ClientID: clientID}, limit)
	return slices.Collect(some)
}

func prefixes(list ...string) []netip.Prefix {
	out := make([]netip.Prefix, len(list))
	for i, s := range list {
		out[i] = netip.MustParsePrefix(s)
	}
	return out
}

// networks returns nil without any, as for an empty list in a configuration.
func networks(list ...string) route.Condition[netip.Addr] {
	if len(list) == 0 {
		return nil
	}
	return route.NewNetworks(prefixes(list...))
}

func newHashPool(endpoints ...string) *balancer.Pool {
	p := balancer.New("test", balancer.Options{Policy: balancer.Hash})
	set := make([]balancer.Endpoint, len(endpoints))
	for i, addr := range endpoints {
		set[i].Addr = addr
	}
	p.Update(set)
	return p
}

// sourcesOf returns source addresses that have n ports each.
func sourcesOf(n int, addresses ...string) *ports.Set {
	set := ports.New()
	var all []netip.Addr
	for _, a := range addresses {
		all = append(all, netip.MustParseAddr(a))
	}
	set.Configure(all, n)
	return set
}

// needPeerClosed ends a test on systems where [relay.Conn.PeerClosed] is always false.
func needPeerClosed(t testing.TB) {
	t.Helper()
	testneed.Linux(t, "noticing a close without reading")
}
