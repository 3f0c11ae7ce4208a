package admin

import (
	"context"
	"fmt"
	"net/http"
)

// UnansweredError means that no mqedge has responded, or that it is too old for the command. The caller can then suggest a signal instead.
type UnansweredError struct{ error }

func (s *Server) upgrade(w http.ResponseWriter, r *http.Request) {
	writeResult(w, map[string]bool{"upgrading": true}, s.o.Control.Upgrade(r.Context()))
}

func (s *Server) reopen(w http.ResponseWriter, r *http.Request) {
	writeResult(w, map[string]bool{"reopened": true}, s.o.Control.Reopen(r.Context()))
}

// postCommand sends a POST request to a path that older servers may lack.
func (c *Client) postCommand(ctx context.Context, path string) error {
	got, err := c.do(ctx, http.MethodPost, path)
	if err != nil {
		return err
	}
	return c.commandError(got, path)
}

// commandError returns nil if the response says that the server has accepted the command.
func (c *Client) commandError(got response, path string) error {
	switch {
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
