package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/edge/admin"
)

func newReload() *cobra.Command {
	var f adminFlags
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Hot reload the configuration and print changes or errors",
		Long: `Make a running mqedge read its configuration file again (hot reload), as SIGHUP does.
The changed keys are listed on standard error, without secrets. If the file has errors,
the previous configuration stays in force. An upstream that is left without endpoints
causes only a warning.

mqedge always reloads the file that it was started with; -c only supplies the admin
address and the token. If you have changed these, give the previous ones with --admin
and --token-file, because mqedge keeps using them until the reload.

Exit codes: 0 reloaded, 1 mqedge did not respond or the configuration has errors.`,
		SuggestFor: []string{"hup", "refresh"},
		Example:    "  mqedge reload\n  mqedge reload -c /etc/mqedge/mqedge.yaml --admin 127.0.0.1:9901",
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.runWithSignalHint(cmd, "HUP", func(ctx context.Context, c *admin.Client) error {
				f.noteOtherConfig(ctx, c)
				result, err := c.Reload(ctx)
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "reloaded")
				describeReload(cmd.ErrOrStderr(), result) // This goes to standard error, because scripts may compare the output.
				return err
			})
		},
	}
	f.add(cmd)
	return cmd
}

func describeReload(w io.Writer, r admin.Reload) {
	if r.Unchanged {
		fmt.Fprintln(w, "the configuration file is unchanged; any certificates, lists and gossip keys were read again")
	}
	for _, change := range r.Changes {
		fmt.Fprintln(w, " ", admin.Printable(change))
	}
	for _, warning := range r.Warnings {
		fmt.Fprintln(w, admin.Printable(warning))
	}
	for _, problem := range r.Problems {
		fmt.Fprintln(w, "warning:", admin.Printable(problem))
	}
}
