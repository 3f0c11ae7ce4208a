package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
)

const forceUsage = "do not pause, even if the disconnected clients lose their sessions or cannot reconnect"

// checkOverride returns an error if an edge ignores a flag that forces or cancels a move.
func checkOverride(flag string, o *maintenance.Override) error {
	tooOld := "this edge"
	if o != nil {
		tooOld = hostList(o.TooOld)
	}
	if tooOld == "" {
		return nil
	}
	return &failure{exitUnreported, fmt.Errorf("mqedge on %s is too old for %s, and ignores it: upgrade it, and repeat the command", tooOld, flag)}
}

// concludeOverride writes what a request has done if all edges follow it. Otherwise it returns why not.
func concludeOverride(out io.Writer, flag, done string, result admin.Overriding, err error) error {
	if err != nil && !errors.Is(err, admin.ErrUnknownPath) {
		return err
	}
	if err := checkOverride(flag, result.Override); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, admin.Printable(done+scope(result.On)))
	return err
}
