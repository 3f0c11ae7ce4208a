package terminal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/internal/numtext"
)

const (
	upgradeInterval = 250 * time.Millisecond // between two requests for the progress of an upgrade
	upgradeSilence  = 15 * time.Second       // without an answer, until the client gives up
	upgradeShown    = 24 * time.Hour         // from its end, or until no connection drains any more
)

// Upgrade makes the process start its program again and pass its connections on. It calls progress with each new text about that, waits
// until the handover has ended, and returns the result as text. After an error the old process continues, unless the error says
// otherwise.
func Upgrade(ctx context.Context, c *admin.Client, progress func(text string)) (string, error) {
	before, err := c.Status(ctx)
	if err != nil {
		return "", err
	}
	if err := c.Upgrade(ctx); err != nil {
		return "", err
	}
	return awaitUpgrade(ctx, c, before, progress)
}

// awaitUpgrade asks until the upgrade has ended. The answers come from the old process at first, then from the new one.
func awaitUpgrade(ctx context.Context, c *admin.Client, before admin.Status, progress func(text string)) (string, error) {
	latest, answered := "", time.Now()
	for {
		select {
		case <-ctx.Done():
			return "", errors.New("the upgrade continues, and mqedge status shows its result")
		case <-time.After(upgradeInterval):
		}
		s, err := c.Status(ctx)
		if err != nil {
			if ctx.Err() == nil && time.Since(answered) > upgradeSilence {
				return "", fmt.Errorf("the result of the upgrade is unknown; see the log: %w", err)
			}
			continue
		}
		answered = time.Now()
		r := s.Upgrade
		switch {
		case r == nil && !s.Version.Started.Equal(before.Version.Started):
			return fmt.Sprintf("upgraded: mqedge %s is serving; the old process drains its connections, because this version cannot take them over", admin.Printable(s.Version.Version)), nil
		case r == nil || before.Upgrade != nil && r.At.Equal(before.Upgrade.At):
			continue // it has not begun
		case r.State == upgrade.Failed:
			return "", errors.New("the upgrade failed: " + admin.PrintableLines(r.Error))
		case r.State == upgrade.Done:
			if previous, next := before.Version.Version, s.Version.Version; next != previous { // With containers, this may be the way back.
				progress(admin.Printable(fmt.Sprintf("mqedge %s has replaced %s", next, previous)))
			}
			return "upgraded" + handedOver(r), nil
		}
		if text := upgradeText(r, s.Time); text != latest {
			latest = text
			progress(text)
		}
	}
}

// latestUpgrade returns the upgrade that the status shows, or nil. One that has failed is in the list of problems, if there is a list.
func latestUpgrade(s admin.Status) *upgrade.Report {
	if r := s.Upgrade; r != nil && (r.State != upgrade.Failed || s.Attention == nil) && (r.Draining > 0 || s.Time.Sub(r.At) < upgradeShown) {
		return r
	}
	return nil
}

// upgradeText describes an upgrade in one line.
func upgradeText(r *upgrade.Report, now time.Time) string {
	switch r.State {
	case upgrade.Starting:
		return "upgrading: the new process is starting"
	case upgrade.HandingOver:
		return fmt.Sprintf("moving connections: %s of %s", numtext.Grouped(r.Moved), numtext.Grouped(r.Connections))
	case upgrade.Failed:
		return fmt.Sprintf("upgrade failed %s ago: %s", age(now.Sub(r.At)), r.Error)
	}
	return fmt.Sprintf("upgraded %s ago%s", age(now.Sub(r.At)), handedOver(r))
}

// handedOver describes what became of the connections, or returns "" if there were none.
func handedOver(r *upgrade.Report) string {
	text := ""
	if r.Moved > 0 {
		text = fmt.Sprintf(": %s moved in %s", numtext.Count(r.Moved, "connection"), duration(r.Took.Seconds()))
	}
	if r.Draining > 0 {
		if text == "" {
			return ": " + numtext.Count(r.Draining, "connection") + " draining"
		}
		text += fmt.Sprintf(", %s draining", numtext.Grouped(r.Draining))
	}
	return text
}

// successorText describes a process that waits in another container.
func successorText(p container.Process, newest bool, now time.Time) string {
	text := fmt.Sprintf("mqedge %s has been waiting in another container for %s", p.Version, age(now.Sub(p.Started)))
	if newest {
		text += "; it takes over on mqedge upgrade, or when this one stops"
	}
	return text
}
