package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/safetext"
)

// followInterval is the time between two requests of --follow.
const followInterval = 250 * time.Millisecond

func newEvents() *cobra.Command {
	var f adminFlags
	var e events
	cmd := &cobra.Command{
		Use:        "events",
		Short:      "List or follow events such as reloads, failures and drains",
		SuggestFor: []string{"log", "logs", "journal"},
		Long: `List the latest events of a running mqedge, oldest first. Events are the log messages
of level info and above. A repeated event is listed once, with a count, at the time of
its latest occurrence.

--follow continues across upgrades and restarts of mqedge. With --json, it prints one
JSON object on each line.`,
		Example: "  mqedge events --since 10m\n  mqedge events --since '2026-05-04 12:00'\n  mqedge events --follow --json",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			e.out, e.errs = cmd.OutOrStdout(), cmd.ErrOrStderr()
			return f.runRequest(e.run)
		},
	}
	f.add(cmd)
	cmd.Flags().BoolVarP(&e.follow, "follow", "f", false, "keep printing new events")
	cmd.Flags().Var(moment{&e.since}, "since", "show only events since this `TIME`: a duration such as 10m, a time of day, or a date with an optional time")
	jsonFlag(cmd, &e.asJSON)
	return cmd
}

type events struct {
	since          time.Time
	follow, asJSON bool
	out, errs      io.Writer
}

func (e *events) run(ctx context.Context, c *admin.Client) error {
	follower := c.FollowEvents()
	list, err := follower.Next(ctx)
	if err != nil {
		return err
	}
	if !e.since.IsZero() && list.Forgotten > 0 && len(list.Events) > 0 && list.Events[0].Time.After(e.since) {
		fmt.Fprintln(e.errs, "note: mqedge no longer keeps the earliest events of this period; its log has them")
	}
	list = e.recent(list)
	switch {
	case e.follow:
		if err := e.print(list.Events); err != nil {
			return err
		}
		return e.printNew(ctx, follower)
	case e.asJSON:
		return printJSON(e.out, list)
	case len(list.Events) == 0 && !e.since.IsZero():
		_, err = fmt.Fprintln(e.out, "no events since", e.since.Local().Format(time.DateTime))
		return err
	}
	return terminal.RenderEvents(e.out, list, terminalWidth())
}

// recent removes the events whose latest occurrence is before --since.
func (e *events) recent(list journal.EventList) journal.EventList {
	list.Events = slices.DeleteFunc(list.Events, func(event journal.Event) bool { return event.Time.Before(e.since) })
	return list
}

// printNew prints events as they occur, until ctx ends.
func (e *events) printNew(ctx context.Context, follower *admin.EventFollower) error {
	for responding := true; ; {
		beat.Sleep(ctx, followInterval)
		list, err := follower.Next(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && responding:
			fmt.Fprintf(e.errs, "note: waiting for mqedge: %v\n", err)
		case err == nil && !responding:
			fmt.Fprintln(e.errs, "note: mqedge responds again")
		}
		if responding = err == nil; !responding {
			continue
		}
		if list.Forgotten > 0 {
			fmt.Fprintln(e.errs, "note: some events may be missing here; the log of mqedge has them")
		}
		if err := e.print(e.recent(list).Events); err != nil {
			return err
		}
	}
}

// print writes events in the format of --follow. Where the width is unknown, each stays on one line, so that grep finds all of it.
func (e *events) print(list []journal.Event) error {
	for _, event := range list {
		line := []byte(terminal.Event(event, terminalWidth()))
		if e.asJSON {
			text, err := json.Marshal(event)
			if err != nil {
				return err
			}
			line = append(safetext.JSON(text), '\n')
		}
		if _, err := e.out.Write(line); err != nil {
			return err
		}
	}
	return nil
}
