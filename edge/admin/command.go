package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// stopPollInterval is how often [Client.Stop] requests the status.
const stopPollInterval = 200 * time.Millisecond

// UnansweredError means that no mqedge has responded, or that it is too old for the command. The caller can then suggest a signal instead.
type UnansweredError struct{ error }

func (s *Server) upgrade(w http.ResponseWriter, r *http.Request) {
	writeResult(w, map[string]bool{"upgrading": true}, s.o.Control.Upgrade(r.Context()))
}

func (s *Server) reopen(w http.ResponseWriter, r *http.Request) {
	writeResult(w, map[string]bool{"reopened": true}, s.o.Control.Reopen(r.Context()))
}

func (s *Server) stop(w http.ResponseWriter, r *http.Request) {
	writeResult(w, map[string]bool{"stopping": true}, s.o.Control.Stop(r.Context()))
}

// postCommand sends a POST request to a path that older servers may lack.
func (c *Client) postCommand(ctx context.Context, path string) error {
	got, err := c.do(ctx, http.MethodPost, path)
	switch {
	case err != nil:
		return err
	case got.status == http.StatusNotFound:
		return &UnansweredError{fmt.Errorf("the mqedge at %s is too old for this command", c.addr)}
	case got.status != http.StatusOK:
		return c.responseError(got, http.MethodPost, path)
	}
	return nil
}

// Upgrade makes the process start its program again. It does not wait; the result appears in [Status].Upgrade.
func (c *Client) Upgrade(ctx context.Context) error { return c.postCommand(ctx, "/api/v1/upgrade") }

// Reopen makes the process open its log files again. After an error it still writes to the old ones.
func (c *Client) Reopen(ctx context.Context) error { return c.postCommand(ctx, "/api/v1/reopen") }

// Stop makes the process drain, and waits until it has ended. It calls progress whenever the number of connections changes.
func (c *Client) Stop(ctx context.Context, progress func(connections int)) error {
	before, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := c.postCommand(ctx, "/api/v1/stop"); err != nil {
		return err
	}
	reported := 0
	for beat.Sleep(ctx, stopPollInterval) {
		s, err := c.Status(ctx)
		_, gone := errors.AsType[*UnansweredError](err)
		replaced := err == nil && !s.Version.Started.Equal(before.Version.Started) // Another process has the address already.
		if gone || replaced {
			return nil
		}
		n := 0
		for _, l := range s.Listeners {
			n += l.Active
		}
		if err == nil && n != reported {
			reported = n
			progress(n)
		}
	}
	return errors.New("interrupted; the drain continues, and mqedge status shows its progress")
}
