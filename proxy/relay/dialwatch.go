package relay

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

// DialWatch lets the caller of [Dial] cancel an attempt to connect before its deadline, if the peer does not respond.
type DialWatch interface {
	// Unanswered is called about ten times a second while the peer has not answered SYN. An error ends the attempt with that error. It
	// must not block.
	Unanswered(waited time.Duration) error
}

// dialWatched connects with dialer, and consults watch meanwhile.
func dialWatched(ctx context.Context, dialer net.Dialer, addr string, watch DialWatch) (net.Conn, error) {
	watched, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	prepare := dialer.Control
	dialer.Control = func(network, address string, socket syscall.RawConn) error {
		watching.Go(func() { cancel(watchSocket(watched, socket, watch)) })
		if prepare == nil {
			return nil
		}
		return prepare(network, address, socket)
	}
	c, err := dialer.DialContext(watched, "tcp", addr)
	if failed, ok := errors.AsType[*net.OpError](err); ok && watched.Err() != nil && ctx.Err() == nil {
		failed.Err = context.Cause(watched) // The watch has cancelled the attempt, so report its error.
	}
	return c, err
}

// watchSocket returns the error of watch, or nil when the context ends.
func watchSocket(ctx context.Context, socket syscall.RawConn, watch DialWatch) (err error) {
	began, ticks := time.Now(), time.NewTicker(tick)
	defer ticks.Stop()
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks.C:
		}
		socket.Control(func(fd uintptr) {
			if awaitsSynAck(int(fd)) {
				err = watch.Unanswered(time.Since(began))
			}
		})
	}
	return err
}
