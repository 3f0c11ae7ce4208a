//go:build !linux

package relay

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// Only Linux has event loops. These stubs let the shared code compile on other systems, which use portable.go.

type loop struct{}

func (*loop) run()              {}
func (*loop) stop()             {}
func (*loop) close()            {}
func (*loop) stats() LoopStats  { return LoopStats{} }
func (*loop) post(message) bool { return false }

type message struct {
	conn       *Conn
	task       func()
	abortSetup bool
	wake       bool
}

func (*Relay) openLoops(int) error { return nil }

func (r *Relay) addToLoop(c, u connLayers, o Options, done func(Result)) (Pair, error) {
	return r.addPortable(c, u, o, done), nil
}

type loopPair struct{}

func (*loopPair) resume()              {}
func (*loopPair) release()             {}
func (*loopPair) closeSilently(Reason) {}

func (*loopPair) split(Group, [2]func(Stream) Handler) {}

func (*Relay) join([2]Stream, Saved, Options, func(Result)) Pair { return nil }

func (*Relay) detach(_ Pair, d *detachRequest) { d.done(DetachResult{Stays: StaysSystem}) }

func (*Relay) adopt(_ Saved, client, upstream int, _ Options, _ func(Result)) (Pair, error) {
	syscall.Close(client)
	syscall.Close(upstream)
	return nil, errNoLoops
}

func (r *Relay) newLoopGroup(o GroupOptions) Group { return r.newPortableGroup(o) }

func (*Relay) listenInLoop(syscall.RawConn) (*Conn, error) { return nil, errors.ErrUnsupported }
func (*Acceptor) acceptInLoop() (*Conn, error)             { return nil, errors.ErrUnsupported }
func fileOf(ln *net.TCPListener) (*os.File, error)         { return ln.File() }
func (*socket) file() (*os.File, error)                    { return nil, errors.ErrUnsupported }
func (*socket) pause(time.Duration) bool                   { return false }
func (*socket) waitForWake() error                         { return errors.ErrUnsupported }

type socket struct {
	loop                        *loop
	fd                          int
	peer                        netip.AddrPort
	readDeadline, writeDeadline int64

	expectsHandshake bool
}

func (*socket) read([]byte) (int, error)                        { return 0, errors.ErrUnsupported }
func (*socket) write([]byte) (int, error)                       { return 0, errors.ErrUnsupported }
func (*socket) readChunk() ([]byte, error)                      { return nil, errors.ErrUnsupported }
func (*socket) dial(netip.AddrPort, DialOptions) (*Conn, error) { return nil, errors.ErrUnsupported }
func (*socket) discard() error                                  { return errors.ErrUnsupported }
func (*socket) reset() error                                    { return errors.ErrUnsupported }
func (*socket) park() error                                     { return errors.ErrUnsupported }
func (*socket) awaitHandshakeTurn(bool) error                   { return errors.ErrUnsupported }
func (*socket) close() error                                    { return errors.ErrUnsupported }
func (*socket) stopCharging()                                   {}
func (*socket) acknowledge()                                    {}
func (*socket) closeWrite() error                               { return errors.ErrUnsupported }
func (*socket) deadlineTick(time.Time) int64                    { return 0 }
func (*socket) beginLongWork()                                  {}
func (*socket) waitTimes() Waits                                { return Waits{} }
func (*socket) local() netip.AddrPort                           { return netip.AddrPort{} }

func (*socket) dialInGoroutine(func(context.Context) (*Conn, error)) (*Conn, error) {
	return nil, errors.ErrUnsupported
}

// peerClosed is always false, because only a read could tell on these systems.
func peerClosed(int) bool { return false }

func (*Relay) stuck(*loop) time.Duration { return 0 }

type watchdog struct{ relay *Relay }

func (*watchdog) check() time.Duration { return tick }
