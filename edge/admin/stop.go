package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/resolve"
)

// ReasonDraining is why a process that is stopping is not ready. Other processes, of any version, have only this text to go on.
const ReasonDraining = "draining"

const (
	stopPath = "/api/v1/stop"
	// stopPollInterval is how often [Client.Stop] requests the status.
	stopPollInterval = 200 * time.Millisecond
	// maxStopSilence is how long [Client.Stop] waits for an address that does not respond, if it has no connection that shows the exit.
	maxStopSilence = time.Minute

	// With this header and value, a response says that only the exit of the process will close the connection. The header is hop-by-hop,
	// so an HTTP proxy, whose own connection says nothing about the process, does not pass it on.
	untilExitHeader, untilExit = "Keep-Alive", "until-exit"
)

var errStopInterrupted = errors.New("interrupted; the drain continues, and mqedge status shows its progress")

// stop begins the shutdown, and then keeps the connection open until the kernel closes it at the exit. The admin address cannot show the
// exit: it closes earlier, and a stalled disk can keep the process alive for any length of time after that.
func (s *Server) stop(w http.ResponseWriter, r *http.Request) {
	if err := s.o.Control.Stop(r.Context()); err != nil {
		writeResult(w, nil, err)
		return
	}
	w.Header().Set(untilExitHeader, untilExit)
	w.Header().Set("Connection", "close")
	writeJSON(w, http.StatusOK, map[string]bool{"stopping": true}) // It has a Content-Length, so other clients do not wait for the close.
	controller := http.NewResponseController(w)
	_ = controller.Flush() // This comes first, because the shutdown does not wait for a hijacked connection.
	conn, _, err := controller.Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	_, _ = io.Copy(io.Discard, conn) // It returns only if the client leaves.
}

// Stop makes the process drain, and waits until it has exited. It calls progress whenever the number of connections changes.
//
// sawExit is false if Stop has only seen that the process has given up its admin address, which is the last thing that an HTTP proxy or
// the new process of an upgrade can show. Commit 021041bf shows no more either, because it does not send untilExitHeader.
func (c *Client) Stop(ctx context.Context, progress func(connections int)) (sawExit bool, err error) {
	before, err := c.Status(ctx)
	if err != nil {
		return false, err
	}
	p := &stoppingProcess{client: c, started: before.Version.Started, progress: progress}
	if sawExit, err = p.stop(ctx); err != nil || p.successor == nil {
		return sawExit, err
	}
	// The process was in the middle of an upgrade, and has passed the stop on with its clients. The new process gets no request of its own.
	// In a rollback it may be commit 021041bf, which would take that for a second signal and cut off its clients.
	return false, p.successor.awaitAddressReleased(ctx)
}

// requestStop sends the request itself, because an [http.Client] would close the connection after the response.
func (c *Client) requestStop(ctx context.Context, conn net.Conn) (openUntilExit bool, err error) {
	r, err := c.newRequest(ctx, http.MethodPost, stopPath)
	if err != nil {
		return false, err
	}
	_ = conn.SetDeadline(time.Now().Add(c.requestTimeout(r.Method)))
	defer conn.SetDeadline(time.Time{})
	if err := r.Write(conn); err != nil {
		return false, c.transportError(r.Method, err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil {
		return false, c.transportError(r.Method, err)
	}
	got, err := c.readResponse(r.Method, resp)
	if err != nil {
		return false, err
	}
	if got.status != http.StatusOK {
		return false, c.responseError(got, r.Method, stopPath)
	}
	return got.header.Get(untilExitHeader) == untilExit, nil
}

// stoppingProcess stops a process, and follows it until it has ended.
type stoppingProcess struct {
	client   *Client
	started  time.Time // It tells this process from a later one at the same address.
	progress func(connections int)
	reported int

	successor *stoppingProcess // It is set if the new process of an upgrade responds instead, and is stopping too.
}

// stop implements [Client.Stop] for one process.
func (p *stoppingProcess) stop(ctx context.Context) (sawExit bool, err error) {
	c := p.client
	conn, err := resolve.Dialer{Timeout: c.Timeout}.DialContext(ctx, "tcp", c.addr)
	if err != nil {
		return false, c.transportError(http.MethodPost, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	openUntilExit, err := c.requestStop(ctx, conn)
	if err != nil {
		return false, cmp.Or(ctx.Err(), err)
	}
	if openUntilExit && p.awaitExit(ctx, conn) {
		return true, nil
	}
	return false, p.awaitAddressReleased(ctx)
}

// awaitExit waits until the connection ends, and reports whether the exit of the process has ended it.
func (p *stoppingProcess) awaitExit(ctx context.Context, conn net.Conn) bool {
	open, closed := context.WithCancelCause(ctx)
	go func() {
		_, err := io.Copy(io.Discard, conn)
		closed(cmp.Or(err, io.EOF))
	}()
	for beat.Sleep(open, stopPollInterval) {
		_, _ = p.poll(open) // Only for the progress. A process that is paused or stuck does not respond, but has not exited.
	}
	if !errors.Is(context.Cause(open), io.EOF) {
		return false
	}
	responds, _ := p.poll(ctx) // A TCP proxy may have closed the connection because it was idle.
	return !responds && ctx.Err() == nil
}

// awaitAddressReleased waits until the admin address is closed, or another process responds there.
func (p *stoppingProcess) awaitAddressReleased(ctx context.Context) error {
	respondedAt := time.Now()
	for beat.Sleep(ctx, stopPollInterval) {
		switch responds, err := p.poll(ctx); {
		case responds:
			respondedAt = time.Now()
		case err == nil, isAddressClosed(err):
			return nil
		case time.Since(respondedAt) > maxStopSilence:
			return fmt.Errorf("mqedge has begun to stop, but may still be running: %w", err)
		}
	}
	return errStopInterrupted
}

// poll requests the status, and reports the progress. It returns false without an error if another process responds.
func (p *stoppingProcess) poll(ctx context.Context) (responds bool, err error) {
	s, err := p.client.Status(ctx)
	if err != nil {
		return false, err
	}
	if !s.Version.Started.Equal(p.started) {
		if s.Upgrade != nil && s.Reason == ReasonDraining {
			p.successor = &stoppingProcess{client: p.client, started: s.Version.Started, progress: p.progress}
		}
		return false, nil
	}
	connections := 0
	for _, l := range s.Listeners {
		connections += l.Active
	}
	if connections != p.reported {
		p.reported = connections
		p.progress(connections)
	}
	return true, nil
}

// isAddressClosed reports whether a request has failed because nothing listens. A TCP proxy, such as Docker's, then accepts the connection
// and closes it.
func isAddressClosed(err error) bool {
	unanswered, ok := errors.AsType[*UnansweredError](err)
	if !ok {
		return false
	}
	cause := unanswered.error
	return errors.Is(cause, syscall.ECONNREFUSED) || errors.Is(cause, syscall.ECONNRESET) || errors.Is(cause, io.EOF)
}
