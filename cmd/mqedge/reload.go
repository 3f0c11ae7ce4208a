package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
)

func newReload() *cobra.Command {
	var f adminFlags
	cmd := &cobra.Command{
		Use:        "reload",
		Short:      "Reload the configuration, as SIGHUP does, and print its mistakes",
		SuggestFor: []string{"hup", "refresh"},
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.askOrSignal("HUP", func(ctx context.Context, c *admin.Client) error {
				result, err := c.Reload(ctx)
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "reloaded")
				if result.Unchanged { // This goes to standard error, because scripts may compare the output.
					fmt.Fprintln(cmd.ErrOrStderr(), "nothing has changed in the configuration; certificates and lists were read again")
				}
				return err
			})
		},
	}
	f.addToken(cmd)
	return cmd
}
