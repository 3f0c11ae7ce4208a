package demo

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/heldport"
)

const (
	listenerName = "mqtts"
	upstreamName = "emqx"
	hooksName    = "hooks" // The name of the listener and of the upstream for hook calls.
)

// front is the edge (the mqedge proxy) in front of the brokers. It runs inside the demo's process, and gets its configuration from
// buildConfig instead of a file. A visitor, the person who runs the demo, may send it commands and connect clients to it.
type front struct {
	edge          *edge.Edge
	admin         *admin.Client
	log           *lastLine
	roots         *x509.CertPool
	keyPair       certs.KeyPair
	caFile        string // For the mosquitto_sub command that the demo suggests.
	gossipKeyFile string
	stateDir      string        // The directory of the edge's state_file. Without that file, each of a visitor's commands would print a note.
	port          heldport.Port // Reserved, so that no other socket has the listener's port when the demo checks that it is closed.

	// Scenes change these three settings, which take effect at the next reload.
	maxConnections  atomic.Int64
	migrationTarget atomic.Pointer[string]           // The address of the broker that devices migrate to. Nil or "" means none.
	sceneUpstream   atomic.Pointer[configs.Upstream] // An extra upstream for a scene that has its own brokers, or nil.

	plan plan

	beginDrain, stopNow context.CancelFunc
	ended               chan struct{}
}

func startFront(p plan, o Options, v *visitorMonitor) (*front, error) {
	port, err := heldport.Hold(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		return nil, err
	}
	f := &front{log: &lastLine{}, port: port, plan: p, ended: make(chan struct{})}
	pair, err := f.createCertificate()
	if err == nil {
		f.gossipKeyFile, err = writeTemp("mqedge-demo-*.keys", newGossipKey())
	}
	if err == nil {
		f.stateDir, err = os.MkdirTemp("", "mqedge-demo-*")
	}
	if err != nil {
		return nil, errors.Join(err, f.release())
	}
	f.keyPair = pair
	f.edge = edge.New(edge.Options{
		Load: f.buildConfig, LogOutput: f.log, Version: o.Version, Loops: o.Loops, WrapCommand: v.wrapCommand, IsOwner: ownerCheck(o),
		Certificates: map[string][]certs.KeyPair{listenerName: {pair}, clusterName: {pair}},
	})
	if err := f.edge.Start(); err != nil {
		return nil, errors.Join(err, f.release())
	}
	f.admin = admin.NewClient(f.edge.AdminAddress().String())
	f.admin.Token = ownName // The edge requires no token. This one only tells the demo's commands from a visitor's.
	drain, beginDrain := context.WithCancel(context.Background())
	stop, stopNow := context.WithCancel(context.Background())
	f.beginDrain, f.stopNow = beginDrain, stopNow
	go func() {
		defer close(f.ended)
		f.edge.Run(drain, stop)
	}()
	return f, nil
}

// createCertificate creates a CA, a file with its certificate, and a certificate for the listener.
func (f *front) createCertificate() (certs.KeyPair, error) {
	authority, err := ca.New()
	if err != nil {
		return certs.KeyPair{}, err
	}
	cert, key, err := authority.Issue(ca.Leaf{
		CommonName: "mqedge demo", DNSNames: []string{"localhost"}, IPs: []net.IP{net.IPv4(127, 0, 0, 1)},
	})
	if err != nil {
		return certs.KeyPair{}, err
	}
	f.roots = x509.NewCertPool()
	f.roots.AddCert(authority.Cert)
	f.caFile, err = writeTemp("mqedge-demo-*.pem", authority.PEM())
	return certs.KeyPair{CertPEM: cert, KeyPEM: key}, err
}

func writeTemp(pattern string, content []byte) (name string, err error) {
	file, err := os.CreateTemp("", pattern)
	if err != nil {
		return "", err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return file.Name(), nil
}

func (f *front) buildConfig() (*configs.Config, configs.Problems) {
	tls := configs.DefaultTLS()
	l := configs.DefaultListener()
	l.Bind, l.Upstream, l.TLS = []string{f.port.Addr.String()}, upstreamName, &tls
	l.MaxConnections = int(f.maxConnections.Load())
	u := f.gossipUpstream(emqxService)
	u.SendProxy = "v2"
	if hasLiveMoves {
		// These are the keys of `init --live-moves`. They apply only to devices that connect while they are set, so they are set from the
		// start. The drain that the demo suggests at its end then keeps all devices connected, including a visitor's subscriber.
		u.Move = "live"
		u.LiveMove = configs.LiveMove{Translate: true, Grace: configs.Off}
	}

	hookListener := configs.DefaultListener()
	hookListener.Bind, hookListener.Upstream, hookListener.Protocol = []string{"127.0.0.1:0"}, hooksName, "grpc"
	exhook := configs.DefaultExHook()
	exhook.EarlyAck = []string{"client.connected"}
	// If a hook server is killed while it has a message, the edge cannot know whether the server handled it. The message
	// continues unchanged.
	exhook.OnFailure.Publish = "ignore"
	hookUpstream := f.gossipUpstream(hooksService)
	hookUpstream.Balance, hookUpstream.ExHook = "hash", &exhook

	c := configs.Default()
	c.Admin.Bind = "127.0.0.1:0"
	c.AccessLog.Path = ""
	c.StateFile = filepath.Join(f.stateDir, "state.json")
	c.Drain = configs.Drain{Over: f.plan.drainOver, OverWritten: true, Deadline: f.plan.drainOver + drainGrace}
	c.Listeners = map[string]*configs.Listener{listenerName: &l, hooksName: &hookListener}
	c.Gossip = gossipSection("edge", f.gossipKeyFile)
	c.Upstreams = map[string]*configs.Upstream{upstreamName: &u, hooksName: &hookUpstream}
	if addr := f.migrationTarget.Load(); addr != nil && *addr != "" {
		n, e := configs.DefaultUpstream(), configs.DefaultEndpoint()
		e.Address, e.Name = *addr, nodeName(addedBroker) // By the name, the edge matches hook calls to this endpoint.
		n.Endpoints, n.SendProxy = []configs.Endpoint{e}, "v2"
		c.Upstreams[newClusterName] = &n
		l.Routes = []configs.Route{{Upstream: newClusterName}} // Its share is 0% at first.
	}
	if u := f.sceneUpstream.Load(); u != nil {
		c.Listeners[clusterName], c.Upstreams[clusterName] = clusterListener(), u
	}
	return &c, nil
}

// gossipUpstream returns the configuration of an upstream whose endpoints are those that are announced.
func (f *front) gossipUpstream(service string) configs.Upstream {
	u := configs.DefaultUpstream()
	u.Health.Passive.FailTimeout = f.plan.failTimeout
	u.Gossip = service
	return u
}

// gossipAddr returns the address at which other gossip members can join the edge.
func (f *front) gossipAddr() (addr string, err error) {
	ctx := context.Background()
	found := pollUntil(ctx, timeout, func() bool {
		var members []gossip.Member
		members, err = f.admin.Members(ctx)
		for _, m := range members {
			if m.Self && m.Addr.IsValid() {
				addr = m.Addr.String()
			}
		}
		return addr != ""
	})
	if !found && err == nil {
		err = errors.New("the edge is not a gossip member")
	}
	return addr, err
}

func (f *front) hookAddr() string { return f.edge.Addresses(hooksName)[0].String() }

func (f *front) addr() *net.TCPAddr { return f.edge.Addresses(listenerName)[0].(*net.TCPAddr) }

func (f *front) adminAddr() string { return f.edge.AdminAddress().String() }

func (f *front) dashboard() string { return "http://" + f.adminAddr() + "/" }

func (f *front) reloadWithMaxConnections(ctx context.Context, maxConnections int) error {
	f.maxConnections.Store(int64(maxConnections))
	return f.reloadNow(ctx)
}

// reloadWithMigrationTarget adds an upstream with the broker at addr, and a route that sends 0% of the devices there. An empty addr
// removes both.
func (f *front) reloadWithMigrationTarget(ctx context.Context, addr string) error {
	f.migrationTarget.Store(&addr)
	return f.reloadNow(ctx)
}

// reloadWithSceneUpstream adds the upstream u and a listener for it. A nil u removes both.
func (f *front) reloadWithSceneUpstream(ctx context.Context, u *configs.Upstream) error {
	f.sceneUpstream.Store(u)
	return f.reloadNow(ctx)
}

// reloadNow reloads through the admin API. It finishes even if ctx ends, so that an interrupted scene knows which configuration applies.
func (f *front) reloadNow(ctx context.Context) error {
	_, err := f.admin.Reload(context.WithoutCancel(ctx))
	return err
}

// endpoint returns a broker's state from the admin address.
func (f *front) endpoint(ctx context.Context, addr string) (admin.Endpoint, error) {
	s, err := f.admin.Status(ctx)
	if err != nil {
		return admin.Endpoint{}, err
	}
	if e := findEndpoints(s, upstreamName, addr); len(e) == 1 {
		return e[0], nil
	}
	return admin.Endpoint{}, fmt.Errorf("the edge does not list endpoint %s", addr)
}

// findEndpoints returns the endpoints of an upstream with the given addresses, in that order.
func findEndpoints(s admin.Status, upstream string, addrs ...string) (found []admin.Endpoint) {
	for _, u := range s.Upstreams {
		if u.Name != upstream {
			continue
		}
		for _, addr := range addrs {
			if i := slices.IndexFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.Address == addr }); i >= 0 {
				found = append(found, u.Endpoints[i])
			}
		}
	}
	return found
}

// drain ends the edge as SIGTERM does, and waits for it.
func (f *front) drain() {
	f.beginDrain()
	<-f.ended
}

// close ends the edge and removes the files.
func (f *front) close() error {
	f.stopNow()
	<-f.ended
	f.beginDrain()
	return f.release()
}

// release frees the port and removes the files.
func (f *front) release() (err error) {
	f.port.Release()
	for _, name := range []string{f.caFile, f.gossipKeyFile} {
		if name != "" {
			err = errors.Join(err, os.Remove(name))
		}
	}
	return errors.Join(err, os.RemoveAll(f.stateDir))
}

// lastLine keeps the latest line of the edge's log, for the status table on the screen.
type lastLine struct {
	mu   sync.Mutex
	line string
}

// Write expects complete lines, as slog writes them.
func (l *lastLine) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := bytes.TrimSpace(p)
	if _, rest, ok := bytes.Cut(line, []byte(" ")); ok && bytes.HasPrefix(line, []byte("time=")) {
		line = rest // Drop the timestamp.
	}
	l.line = string(line)
	return len(p), nil
}

func (l *lastLine) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.line
}
