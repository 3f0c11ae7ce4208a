package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
)

func newUpgrade() *cobra.Command {
	var f adminFlags
	cmd := &cobra.Command{
		Use:        "upgrade",
		Short:      "Upgrade, roll back or restart mqedge with zero downtime",
		SuggestFor: []string{"restart", "update"},
		Long: `Make the running mqedge start a new process, as SIGUSR2 does, and wait until that
process has taken over the connections. On Linux, this causes no downtime. The running
mqedge starts its own program file, so first replace that file with the version to
which you want to upgrade or roll back.

If mqedge runs in a container, first start a second container with the same options and
the new image. Both need the host's network, and a shared volume for /var/lib/mqedge.

Exit codes: 0 upgraded, 1 mqedge did not respond, or the upgrade failed and the old process
continues.`,
		Args: takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.runWithSignalHint(cmd, "USR2", func(ctx context.Context, c *admin.Client) error {
				f.noteOtherConfig(ctx, c)
				result, err := terminal.Upgrade(ctx, c, f.clientAfterUpgrade(c), func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) })
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), result.Text)
				fmt.Fprintln(cmd.ErrOrStderr(), result.Serving()) // This goes to standard error, because scripts may compare the output.
				noteUnusedVersion(cmd.ErrOrStderr(), result, version())
				return err
			})
		},
	}
	f.add(cmd)
	return cmd
}

// noteUnusedVersion is for an operator who has run the command with a new program, and expects that one to serve now.
func noteUnusedVersion(w io.Writer, u terminal.Upgraded, own string) {
	if u.After.Version != u.Before.Version || u.After.Version == own {
		return
	}
	remedy := "install it in place of the edge's program file, or start a container with its image"
	if u.After.Program != "" {
		remedy = "install it as " + admin.Printable(u.After.Program)
	}
	note := fmt.Sprintf("this command is mqedge %s, which does NOT serve. To upgrade to it, %s, and repeat the command.", own, remedy)
	fmt.Fprint(w, terminal.Hanging("note: ", note, textWidth()))
}
