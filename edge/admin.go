package edge

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
)

// adminServer serves the admin address.
type adminServer struct {
	config   configs.Admin
	listener *adminListener
	from     *sockets.Inherited // nil: it was opened by this process
	ended    chan struct{}      // closed when it has stopped answering
}

func (e *Edge) useAdmin(plan *component.Plan, g, old *generation) (*adminServer, error) {
	return component.Use(plan, component.Spec[*adminServer]{
		Name: "admin", Settings: g.config.Admin,
		State: component.State[*adminServer]{Save: (*adminServer).save},
		Open: func(replaced *adminServer) (*adminServer, error) {
			return e.openAdmin(g.config.Admin, replaced, slices.Concat(g.inUse(), old.inUse()))
		},
		Run:    e.serveAdmin,
		Close:  func(a *adminServer) { a.listener.Close() },
		Linger: forOverlap[*adminServer], // it may have the request that caused the reload
	})
}

// save passes the socket on to the next process.
func (a *adminServer) save(h *handover.State) error {
	if a.from.Held() {
		return nil // It is among the inherited sockets.
	}
	return sockets.Pass(h, sockets.Admin, a.config.Bind, a.listener)
}

// openAdmin uses the socket of the replaced server, an inherited one, or opens one.
func (e *Edge) openAdmin(c configs.Admin, replaced *adminServer, taken []*sockets.Inherited) (*adminServer, error) {
	a := &adminServer{config: c, ended: make(chan struct{})}
	var l *net.TCPListener
	var err error
	if replaced != nil && replaced.config.Bind == c.Bind { // only the token file changed
		a.from = replaced.from
		l, err = duplicate(replaced.listener.TCPListener)
	} else if a.from = e.inheritedSockets.Find(sockets.Admin, sockets.AdminName, c.Bind, c.Bind, taken); a.from != nil {
		l, err = a.from.Listen()
	} else {
		l, err = proxy.Listen(c.Bind)
	}
	if err != nil {
		return nil, err
	}
	a.listener = newAdminListener(l)
	return a, nil
}

// serveAdmin answers requests until ctx ends, or until a moment after the listener was muted. During an upgrade the old process answers
// until it has released the address.
func (e *Edge) serveAdmin(ctx context.Context, a *adminServer) {
	defer close(a.ended)
	e.upgrades.AwaitRelease(ctx)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-a.listener.muted:
			wait(ctx, overlap)
			cancel()
		case <-ctx.Done():
		}
	}()
	host, _ := os.Hostname()
	s := admin.New(admin.Options{
		Host:   host,
		Source: source{e}, Control: control{e}, Gatherer: e.registry, TryEndpoints: e.readiness.await,
		Version: admin.Version{Version: e.options.Version, Commit: commit(), Go: runtime.Version(), Started: e.started}, TokenFile: a.config.TokenFile, Logger: e.log,
	})
	if err := s.Serve(ctx, a.listener); err != nil {
		e.log.Error("the admin server stopped with an error", "error", err)
	}
}

// duplicate returns a second listener on the socket of l.
func duplicate(l *net.TCPListener) (*net.TCPListener, error) {
	f, err := upgrade.Duplicate(l)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	again, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	return again.(*net.TCPListener), nil
}

// adminListener can stop accepting while its server still answers. A server that shuts down closes connections whose request it has not read yet.
type adminListener struct {
	*net.TCPListener
	mute   sync.Once
	muted  chan struct{}
	close  sync.Once
	closed chan struct{}
}

func newAdminListener(l *net.TCPListener) *adminListener {
	return &adminListener{TCPListener: l, muted: make(chan struct{}), closed: make(chan struct{})}
}

// Mute stops accepting connections without an error.
func (l *adminListener) Mute() {
	l.mute.Do(func() {
		close(l.muted)
		l.TCPListener.Close()
	})
}

func (l *adminListener) Accept() (net.Conn, error) {
	c, err := l.TCPListener.Accept()
	if err == nil {
		return c, nil
	}
	select {
	case <-l.muted:
		<-l.closed
	default:
	}
	return nil, err
}

func (l *adminListener) Close() error {
	l.close.Do(func() { close(l.closed) })
	err := l.TCPListener.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil // by Mute
	}
	return err
}

// commit returns the revision that the Go tool recorded in the program, or "".
func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	i := slices.IndexFunc(info.Settings, func(s debug.BuildSetting) bool { return s.Key == "vcs.revision" })
	if i < 0 {
		return ""
	}
	return info.Settings[i].Value
}
