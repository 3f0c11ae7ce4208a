package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/internal/socketuser"
)

// IsOwner reports whether an accepted connection comes from an owner: a process on this host that runs as root or as mqedge's user, and so
// could also send mqedge a signal. An error means that the kernel cannot tell.
func IsOwner(c net.Conn) (bool, error) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return false, errors.ErrUnsupported
	}
	uid, err := socketuser.OfPeer(tcp)
	if errors.Is(err, socketuser.ErrNotLocal) {
		return false, nil
	}
	return err == nil && (uid == 0 || uid == os.Geteuid()), err
}

// caller is the other end of one connection. It needs no lock, because HTTP/1 serves the requests of a connection one after another.
type caller struct {
	conn    net.Conn
	isOwner func(net.Conn) (bool, error)

	known bool // owner and err are final.
	owner bool
	err   error
}

type callerKey struct{}

// withCaller is the ConnContext of the HTTP server.
func (s *Server) withCaller(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, &caller{conn: c, isOwner: s.o.IsOwner})
}

// isFromOwner is like [IsOwner], for a request. It asks the kernel once per connection, and not at all for probes and metrics.
func isFromOwner(r *http.Request) (bool, error) {
	c, ok := r.Context().Value(callerKey{}).(*caller)
	if !ok || isForwarded(r) {
		return false, nil
	}
	if !c.known {
		c.owner, c.err = c.isOwner(c.conn)
		c.known = !isOutOfFiles(c.err)
	}
	return c.owner, c.err
}

// isForwarded reports whether a reverse proxy says that it has passed the request on. The connection then belongs to the proxy, which may
// run as root or be a listener of this mqedge, and says nothing about the caller.
func isForwarded(r *http.Request) bool {
	headers := []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip"}
	return slices.ContainsFunc(headers, func(name string) bool { return r.Header[name] != nil })
}

func isOutOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
