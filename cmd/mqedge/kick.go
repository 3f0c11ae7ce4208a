package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
	"github.com/mqedge/mqedge/proxy/group"
)

func newKick() *cobra.Command {
	var f adminFlags
	var k kick
	cmd := &cobra.Command{
		Use:   "kick CLIENT_ID",
		Short: "Disconnect an MQTT client, and optionally block it for a time",
		Long: `Close the connections of an MQTT client to this edge. The client can connect
again, unless you block it with --for: then all edges of the gossip cluster disconnect
and refuse it. EMQX also has its own list of banned clients, which applies to all of
EMQX's listeners.

Only MQTT clients can be blocked. A listener with protocol tcp does not read client ids.
Write -- before an id that begins with a dash.

Exit codes: 0 success, 1 mqedge did not respond, or the client was not found.`,
		SuggestFor: []string{"disconnect", "ban", "block"},
		Example:    "  mqedge kick dev-7\n  mqedge kick dev-7 --for 1h\n  mqedge kick --list\n  mqedge kick --undo dev-7",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case k.list && len(args) > 0:
				return errors.New("--list shows all blocked clients, and takes no client id")
			case k.list:
				return nil
			case len(args) == 1 && args[0] == "":
				return errors.New("the client id is empty")
			}
			return takes(1, 1)(cmd, args)
		},
		ValidArgsFunction: f.complete(k.candidates),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("for") && k.lasts <= 0 {
				return errors.New("--for needs a positive duration for which to block the client, such as 1h")
			}
			if k.local && k.lasts == 0 {
				return errors.New("--local requires --for: without --for, kick always affects only this edge")
			}
			if k.asJSON && !k.list {
				return errors.New("--json requires --list")
			}
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				if k.list {
					return k.show(ctx, c, cmd.OutOrStdout())
				}
				return k.run(ctx, c, cmd.OutOrStdout(), cmd.ErrOrStderr(), args[0])
			})
		},
	}
	f.addToken(cmd)
	cmd.Flags().Var(seconds{&k.lasts}, "for", "also refuse the client for this `TIME`, such as 1h, on all edges")
	cmd.Flags().BoolVar(&k.local, "local", false, "with --for: refuse it on this edge only")
	cmd.Flags().BoolVar(&k.list, "list", false, "list the blocked clients")
	cmd.Flags().BoolVar(&k.undo, "undo", false, "end the block of the client")
	jsonFlag(cmd, &k.asJSON)
	cmd.PreRunE = exclusive("for", "list", "undo")
	return cmd
}

type kick struct {
	lasts                     time.Duration // 0 = the client can connect again
	local, list, undo, asJSON bool
}

// candidates completes the client id: of connected clients, or with --undo of those that are kept out.
func (k *kick) candidates(ctx context.Context, c *admin.Client, args []string, typed string) ([]candidate, error) {
	if !k.undo {
		return clientIDs(ctx, c, args, typed)
	}
	list, err := c.Blocked(ctx)
	var ids []candidate
	for _, b := range list {
		ids = append(ids, candidate{word: b.ClientID})
	}
	return ids, err
}

func (k *kick) show(ctx context.Context, c *admin.Client, out io.Writer) error {
	list, err := c.Blocked(ctx)
	if err != nil {
		return err
	}
	if k.asJSON {
		return printJSON(out, list)
	}
	return terminal.RenderBlocked(out, list, time.Now(), terminalWidth())
}

func (k *kick) run(ctx context.Context, c *admin.Client, out, errs io.Writer, id string) error {
	if k.undo {
		if err := c.Unblock(ctx, id); err != nil {
			return err
		}
		_, err := fmt.Fprintln(out, "the client can connect again")
		return err
	}
	if k.lasts == 0 {
		n, err := c.Kick(ctx, id)
		if err != nil {
			return err
		}
		if n == 0 {
			filter := group.Filter{ClientID: id}
			list, _ := c.Connections(ctx, filter, 1) // Without the list, the error has a general note in place of a number.
			return notConnected(filter, list)
		}
		_, err = fmt.Fprintf(out, "kicked %d\n", n)
		return err
	}
	result, err := c.Block(ctx, id, k.lasts, k.local)
	if err != nil {
		return err
	}
	if result.Kicked > 0 { // otherwise it may have been connected to another edge
		fmt.Fprintf(out, "kicked %d\n", result.Kicked)
	}
	fmt.Fprintf(out, "refused%s until %s; --undo ends that\n", scope(result.On), result.Ban.Until.Local().Format(time.DateTime))
	warnUnsaved(errs, result.Unsaved)
	if result.Assigned > 0 {
		fmt.Fprintln(errs, "EMQX assigned this client id, so the client may get another id when it reconnects.\nTo block it, add its address to `deny` of the listener.")
	}
	return nil
}
