package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge"
)

func newCheck() *cobra.Command {
	var asJSON, show bool
	var config configFlag
	cmd := &cobra.Command{
		Use:        "check [FILE]",
		Short:      "Check a configuration and print all errors and warnings",
		SuggestFor: []string{"test", "validate", "verify", "lint", "configtest"},
		Long: `Check a configuration and the files that it names, without opening any port or
connection.

` + defaultConfigHelp + `

Each error or warning is printed on its own line:
  FILE:LINE:COLUMN: path.to.key: what is wrong and how to correct it

Exit codes:
  0  the configuration is valid, although there may be warnings
  2  the configuration has errors`,
		Example: "  mqedge check /etc/mqedge/mqedge.yaml",
		Args:    takes(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := config.required(cmd, args)
			if err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			c, problems := edge.Load(file)
			bad := problems.Err() != nil
			switch {
			case asJSON:
				if err := printProblems(out, problems); err != nil {
					return err
				}
			case show && !bad:
				for _, p := range problems {
					fmt.Fprintln(cmd.ErrOrStderr(), p)
				}
				out.Write(c.YAML())
			default:
				for _, p := range problems {
					fmt.Fprintln(out, p)
				}
				if !bad {
					fmt.Fprintf(out, "%s: ok\n", file)
				}
			}
			if bad {
				return &failure{code: exitUsage}
			}
			return nil
		},
	}
	config.add(cmd)
	jsonFlag(cmd, &asJSON)
	cmd.Flags().BoolVar(&show, "print", false, "print the configuration with all defaults; secrets from ${…} stay references")
	return cmd
}

func printProblems(out io.Writer, problems configs.Problems) error {
	if problems == nil {
		problems = configs.Problems{} // [], not null
	}
	return printJSON(out, problems)
}
