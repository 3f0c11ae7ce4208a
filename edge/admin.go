package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy"
)

// adminServer serves the admin address.
type adminServer struct {
	config   configs.Admin
	listener *adminListener
	from     *sockets.Inherited // nil: it was opened by this process
	ended    chan struct{}      // closed when it has stopped answering
}

func (p *planner) useAdmin() (err error) {
	c, o, upgrades, inForce := p.g.config.Admin, p.admin, p.upgrades, p.g.inForce
	if c.Bind == "" || p.g.awaits(sockets.Admin, "") {
		return nil
	}
	previous := p.old.admin
	p.g.admin, err = component.Use(p.plan, component.Spec[*adminServer]{
		Name: "admin", Settings: c,
		State: component.State[*adminServer]{Save: (*adminServer).save},
		Open:  p.openAdmin,
		Configure: func(a *adminServer) {
			if previous != nil && previous != a {
				previous.listener.Mute() // It would apply the previous tokens, and close the last connections without a response.
			}
		},
		Run: func(ctx context.Context, a *adminServer) {
			// Components start during the commit, which cannot fail. Until the first commit has ended there is no configuration to report on,
			// so requests wait in the socket's queue. With a socket from systemd, some are usually there already.
			<-inForce
			upgrades.AwaitRelease(ctx) // During an upgrade the old process responds until it has released the address.
			a.serve(ctx, o)
		},
		Close:  func(a *adminServer) { a.listener.Close() },
		Linger: forOverlap[*adminServer], // it may have the request that caused the reload
	})
	if err != nil {
		return fmt.Errorf("admin.bind: %w", err)
	}
	return nil
}

// logAddress does nothing if a is nil.
func (a *adminServer) logAddress(log *slog.Logger) {
	if a != nil {
		log.Info("admin address", "url", "http://"+a.listener.Addr().String()+"/")
	}
}

// save passes the socket on to the next process.
func (a *adminServer) save(h *handover.State) error {
	if a.from.Held() {
		return nil // It is among the inherited sockets.
	}
	return sockets.Pass(h, sockets.Admin, a.config.Bind, a.listener)
}

// openAdmin uses the socket of the replaced server, an inherited one, or opens one.
func (p *planner) openAdmin(replaced *adminServer) (*adminServer, error) {
	c := p.g.config.Admin
	a := &adminServer{config: c, ended: make(chan struct{})}
	var l *net.TCPListener
	var err error
	if replaced != nil && replaced.config.Bind == c.Bind { // only the protection changed
		a.from = replaced.from
		l, err = duplicate(replaced.listener.TCPListener)
	} else if a.from = p.inheritedSockets.Find(sockets.Admin, sockets.AdminName, c.Bind, c.Bind, p.taken()); a.from != nil {
		l, err = a.from.Listen()
	} else {
		l, err = proxy.Listen(c.Bind)
	}
	if err != nil {
		return nil, cmp.Or(p.ownAddressConflict(c.Bind, viaLoopbackPort, err), err)
	}
	a.listener = newAdminListener(l)
	return a, nil
}

// serve responds to requests until ctx ends, or until a moment after the listener was muted.
func (a *adminServer) serve(ctx context.Context, o admin.Options) {
	defer close(a.ended)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-a.listener.muted:
			beat.Sleep(ctx, overlap)
			cancel()
		case <-ctx.Done():
		}
	}()
	o.Host, _ = os.Hostname()
	o.TokenFile, o.ReadTokenFile, o.ProtectReads = a.config.TokenFile, a.config.ReadTokenFile, a.config.ProtectReads
	if err := admin.New(o).Serve(ctx, a.listener); err != nil {
		o.Logger.Error("the admin server stopped with an error", "error", err)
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
