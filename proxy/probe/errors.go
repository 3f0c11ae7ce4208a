package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
)

var errClosed = errors.New("the endpoint closed the connection")

func noResponse(what string, err error) error {
	return fmt.Errorf("no %s: %w", what, shortenNetError(err))
}

// shortenNetError removes the addresses from a network error, because operators know them already. It replaces EOF with errClosed.
func shortenNetError(err error) error {
	var opErr *net.OpError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errClosed
	case errors.As(err, &opErr):
		return opErr.Err
	}
	return err
}

// probeResult returns what a probe reports for err. If the context was canceled, err is only a consequence of that.
func probeResult(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case dial.IsLocal(err):
		return balancer.Inconclusive{Err: err}
	}
	return err
}

func isClosed(err error) bool { return errors.Is(err, errClosed) || dial.IsClosedByPeer(err) }

// markCloseAsUnanswered makes err match [balancer.ErrUnanswered] if the endpoint has closed the connection, because it may only be limiting
// its connection rate. Use it only if no response has arrived.
func markCloseAsUnanswered(err error) error {
	if isClosed(err) {
		return dial.Unanswered(err)
	}
	return err
}
