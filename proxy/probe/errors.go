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

// missing returns the error for a response that did not arrive.
func missing(what string, err error) error {
	return fmt.Errorf("no %s: %w", what, reason(err))
}

// reason returns err without the addresses, which the reader knows already.
func reason(err error) error {
	var inOperation *net.OpError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errClosed
	case errors.As(err, &inOperation):
		return inOperation.Err
	}
	return err
}

// result returns what a probe reports for err. If the context was canceled, err is only a consequence of that.
func result(ctx context.Context, err error) error {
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

// beforeResponse marks the failure of a connection on which nothing has arrived, if the endpoint has closed it.
func beforeResponse(err error) error {
	if isClosed(err) {
		return dial.Unanswered(err)
	}
	return err
}
