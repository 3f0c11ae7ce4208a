package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// stopInterval is the time between two looks at a process that drains.
const stopInterval = 200 * time.Millisecond

// UnansweredError is returned if no mqedge answers, or one that does not know the call. A signal may reach the process all the same.
type UnansweredError struct{ error }

func (s *Server) upgrade(w http.ResponseWriter, r *http.Request) {
	conclude(w, map[string]bool{"upgrading": true}, s.o.Control.Upgrade(r.Context()))
}

func (s *Server) reopen(w http.ResponseWriter, r *http.Request) {
	conclude(w, map[string]bool{"reopened": true}, s.o.Control.Reopen(r.Context()))
}

func (s *Server) stop(w http.ResponseWriter, r *http.Request) {
	conclude(w, map[string]bool{"stopping": true}, s.o.Control.Stop(r.Context()))
}

// command makes a changing call that versions before may not know.
func (c *Client) command(ctx context.Context, path string) error {
	got, err := c.do(ctx, http.MethodPost, path)
	switch {
	case err != nil:
		return err
	case got.status == http.StatusNotFound:
		return &UnansweredError{fmt.Errorf("the mqedge at %s is too old for this command", c.addr)}
	case got.status != http.StatusOK:
		return c.refusal(got, http.MethodPost, path)
	}
	return nil
}

// Upgrade makes the process start its program again. It does not wait for the result, which the status has.
func (c *Client) Upgrade(ctx context.Context) error { return c.command(ctx, "/api/v1/upgrade") }

// Reopen makes the process open its log files again. After an error it still writes to the old ones.
func (c *Client) Reopen(ctx context.Context) error { return c.command(ctx, "/api/v1/reopen") }

// Stop makes the process drain, and waits until it has ended. It calls progress whenever the number of connections changes.
func (c *Client) Stop(ctx context.Context, progress func(connections int)) error {
	before, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := c.command(ctx, "/api/v1/stop"); err != nil {
		return err
	}
	latest := 0
	for beat.Sleep(ctx, stopInterval) {
		s, err := c.Status(ctx)
		if _, gone := errors.AsType[*UnansweredError](err); gone || err == nil && !s.Version.Started.Equal(before.Version.Started) {
			return nil // another process may have the address already
		}
		n := 0
		for _, l := range s.Listeners {
			n += l.Active
		}
		if err == nil && n != latest {
			latest = n
			progress(n)
		}
	}
	return errors.New("interrupted; the drain continues, and mqedge status shows its progress")
}
