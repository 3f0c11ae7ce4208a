package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
)

const forceUsage = "do not pause, even if the disconnected clients lose their sessions or cannot reconnect"

// checkOverride returns an error if an edge is too old for an override: --force or --cancel for a move of clients. If o is nil, this edge
// itself is too old.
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

// concludeOverride prints successText if the request has succeeded and no edge is too old for the flag. Otherwise it returns the error.
func concludeOverride(out io.Writer, flag, successText string, result admin.Overriding, err error) error {
	if err != nil && !errors.Is(err, admin.ErrUnknownPath) { // ErrUnknownPath leaves Override nil, which checkOverride reports.
		return err
	}
	if err := checkOverride(flag, result.Override); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, admin.Printable(successText+scopeSuffix(result.On)))
	return err
}
