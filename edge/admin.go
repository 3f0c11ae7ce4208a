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
	config    configs.Admin
	listener  *adminListener
	inherited *sockets.Inherited // Nil if this process has opened the socket.
	ended     chan struct{}      // Closed when the server has stopped answering.
}

func (p *planner) useAdmin() (err error) {
	c, o, upgrades, committed := p.g.config.Admin, p.admin, p.upgrades, p.g.committed
	if c.Bind == "" || p.g.awaitsAdmin() {
		return nil
	}
	o.IsOwner = p.options.IsOwner
	previous := p.old.admin
	p.g.admin, err = component.Use(p.plan, component.Spec[*adminServer]{
		Name: "admin", Settings: c,
		State: component.State[*adminServer]{Save: (*adminServer).save},
		Open:  p.openAdmin,
		Configure: func(a *adminServer) {
			if previous != nil && previous != a {
				// If the replaced server kept accepting, it would apply the old tokens, and drop its last connections without a response.
				previous.listener.Mute()
			}
		},
		Run: func(ctx context.Context, a *adminServer) {
			// Components start during the commit, which cannot fail. Until the first commit has ended there is no configuration to report on,
			// so requests wait in the socket's queue. With a socket from systemd, some are usually there already.
			<-committed
			upgrades.AwaitRelease(ctx) // During an upgrade the old process responds until it has released the address.
			a.serve(ctx, o)
		},
		Close:  func(a *adminServer) { a.listener.Close() },
		Linger: lingerBriefly[*adminServer], // It may be answering the request that caused the reload.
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
	if a.inherited.Held() {
		return nil // [sockets.Set.Save] passes on systemd's sockets.
	}
	return sockets.Pass(h, sockets.Admin, a.config.Bind, a.listener)
}

// openAdmin uses the socket of the replaced server, an inherited one, or opens one.
func (p *planner) openAdmin(replaced *adminServer) (*adminServer, error) {
	c := p.g.config.Admin
	a := &adminServer{config: c, ended: make(chan struct{})}
	var l *net.TCPListener
	var err error
	handoverKey := c.Bind                                  // The previous process has passed its socket under this key; see save.
	if replaced != nil && replaced.config.Bind == c.Bind { // Only the token settings have changed.
		a.inherited = replaced.inherited
		l, err = duplicate(replaced.listener.TCPListener)
	} else {
		a.inherited = p.inheritedSockets.Find(sockets.Admin, sockets.AdminName, handoverKey, c.Bind, p.takenSockets())
		if a.inherited != nil {
			l, err = a.inherited.Listen()
		} else {
			l, err = proxy.Listen(c.Bind)
		}
	}
	if err != nil {
		return nil, cmp.Or(p.ownAddressConflict(c.Bind, adminAdvice, err), err)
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
			beat.Sleep(ctx, briefGrace)
			cancel()
		case <-ctx.Done():
		}
	}()
	o.Host, _ = os.Hostname()
	o.BindHost, _, _ = net.SplitHostPort(a.config.Bind)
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
	second, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	return second.(*net.TCPListener), nil
}

// adminListener can be muted: it stops accepting, while its HTTP server keeps running. Shutting the server down at once would close the
// accepted connections whose request it has not read yet.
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
		<-l.closed // An error from Accept would end the server.
	default:
	}
	return nil, err
}

func (l *adminListener) Close() error {
	l.close.Do(func() { close(l.closed) })
	err := l.TCPListener.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil // Mute has closed it.
	}
	return err
}

// vcsRevision returns the revision that the Go tool recorded in the program, or "".
func vcsRevision() string {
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
