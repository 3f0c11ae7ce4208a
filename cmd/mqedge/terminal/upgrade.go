package terminal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/numtext"
)

const (
	upgradeInterval = 250 * time.Millisecond // between two requests for the progress of an upgrade
	upgradeSilence  = 15 * time.Second       // without an answer, until the client gives up
	upgradeShown    = 24 * time.Hour         // from its end, or until no connection drains any more
)

// Upgraded is the result of an upgrade that has succeeded.
type Upgraded struct {
	Text          string // One line that says what became of the connections.
	Before, After admin.Version
}

// Serving says which program serves now, and whether that is another version. With containers, an upgrade may also be the way back.
func (u Upgraded) Serving() string {
	text := "mqedge " + u.After.Version
	if u.After.Program != "" {
		text += " from " + u.After.Program
	}
	if u.After.Version == u.Before.Version {
		return admin.Printable(text + " serves, the same version as before")
	}
	return admin.Printable(text + " has replaced " + u.Before.Version)
}

// Upgrade makes the process start its program again and pass its connections on. It calls progress with each new text about that, waits
// until the handover has ended, and returns the result. After an error the old process continues, unless the error says otherwise.
// Unless it is nil, next is a client of the address that the new process has if the upgrade changes admin.bind.
func Upgrade(ctx context.Context, c, next *admin.Client, progress func(text string)) (Upgraded, error) {
	before, err := c.Status(ctx)
	if err != nil {
		return Upgraded{}, err
	}
	if next != nil && isTaken(ctx, next.Addr()) {
		next = nil // The address is the present one, or belongs to another process.
	}
	if err := c.Upgrade(ctx); err != nil {
		return Upgraded{}, err
	}
	return awaitUpgrade(ctx, c, next, before, progress)
}

// isTaken reports whether anything responds at an address. It sends no token there.
func isTaken(ctx context.Context, addr string) bool {
	_, unanswered := errors.AsType[*admin.UnansweredError](admin.NewClient(addr).Live(ctx))
	return !unanswered
}

// statusInUpgrade returns the status at c, or else that at next if it reports an upgrade since before. Any other status is another edge's.
func statusInUpgrade(ctx context.Context, c, next *admin.Client, before admin.Status) (admin.Status, error) {
	s, err := c.Status(ctx)
	if err == nil || next == nil {
		return s, err
	}
	if s, err := next.Status(ctx); err == nil && s.Upgrade != nil && s.Upgrade.At.After(before.Time) {
		return s, nil
	}
	return admin.Status{}, err
}

// awaitUpgrade asks until the upgrade has ended. The answers come from the old process at first, then from the new one.
func awaitUpgrade(ctx context.Context, c, next *admin.Client, before admin.Status, progress func(text string)) (Upgraded, error) {
	latest, answered := "", time.Now()
	for {
		if !beat.Sleep(ctx, upgradeInterval) {
			return Upgraded{}, errors.New("the upgrade continues, and mqedge status shows its result")
		}
		s, err := statusInUpgrade(ctx, c, next, before)
		if err != nil {
			if ctx.Err() == nil && time.Since(answered) > upgradeSilence {
				// The error is not wrapped, because the command would then suggest other ways to begin the upgrade.
				return Upgraded{}, fmt.Errorf("the result of the upgrade is unknown; see the log, or mqedge status if admin.bind has changed: %v", err)
			}
			continue
		}
		answered = time.Now()
		r := s.Upgrade
		switch {
		case r == nil && !s.Version.Started.Equal(before.Version.Started):
			text := fmt.Sprintf("upgraded: mqedge %s is serving; the old process drains its connections, because this version cannot take them over", admin.Printable(s.Version.Version))
			return Upgraded{Text: text, Before: before.Version, After: s.Version}, nil
		case r == nil || before.Upgrade != nil && r.At.Equal(before.Upgrade.At):
			continue // it has not begun
		case r.State == upgrade.Failed:
			return Upgraded{}, errors.New("the upgrade failed: " + admin.PrintableLines(r.Error))
		case r.State == upgrade.Done:
			return Upgraded{Text: "upgraded" + handedOver(r), Before: before.Version, After: s.Version}, nil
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
		return fmt.Sprintf("moving connections: %s of %s", numtext.Grouped(r.Moved), numtext.Grouped(r.Total()))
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
