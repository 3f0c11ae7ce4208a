package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/mqedge/mqedge/admin"
)

const (
	waitInterval = 500 * time.Millisecond // between two looks
	// waitSilence is how long mqedge may not answer while a command waits. An upgrade takes less.
	waitSilence = 10 * time.Second
	// waitOthers is how long a command waits for the reports of other edges, which come every two seconds.
	waitOthers = 5 * time.Second
)

// wait is the flag --wait with its limit.
type wait struct {
	on      bool
	timeout time.Duration // 0 = none
}

// until returns when no edge reports a client at the chosen endpoints. It shows the progress on a terminal.
func (w wait) until(ctx context.Context, cmd *cobra.Command, c *admin.Client, chosen func(admin.DrainedEndpoint) bool) error {
	if !w.on {
		return nil
	}
	progress := func(string) {}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		progress = func(text string) { fmt.Fprintf(os.Stderr, "\r\x1b[K%s", text) }
		defer progress("")
	}
	began := time.Now()
	answered, empty := began, time.Time{}
	for {
		d, err := c.Drains(ctx)
		switch {
		case err != nil && (ctx.Err() != nil || time.Since(answered) > waitSilence):
			return err
		case err == nil:
			answered = time.Now()
			left := admin.LeftAt(d, chosen)
			if left.Endpoints == 0 {
				return errors.New("the drain was ended by another command")
			}
			if left.Here+left.Elsewhere > 0 {
				empty = time.Time{}
				progress(count(left.Here+left.Elsewhere, "connection") + " left")
				break
			}
			if empty.IsZero() {
				empty = answered
			}
			if left.Reported == left.Others || time.Since(empty) > waitOthers {
				progress("")
				_, err := fmt.Fprintln(cmd.OutOrStdout(), left)
				return err
			}
			progress("no connection left on this edge; asking the others")
		}
		if w.timeout > 0 && empty.IsZero() && time.Since(began) >= w.timeout {
			progress("")
			return &failure{code: exitTimeout, err: fmt.Errorf("connections are left after %v; the drain goes on", w.timeout)}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(waitInterval):
		}
	}
}
