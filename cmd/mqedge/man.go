package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// newMan is for those who make packages. It is hidden, because users have --help.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:    "man FOLDER",
		Short:  "Write the manual pages",
		Long:   "Write a manual page for each command. SOURCE_DATE_EPOCH sets their date.",
		Hidden: true,
		Args:   takes(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return &failure{exitFailed, err}
			}
			header := &doc.GenManHeader{Section: "1", Source: "mqedge " + version(), Manual: "mqedge"}
			cmd.Root().DisableAutoGenTag = true
			if err := doc.GenManTree(cmd.Root(), header, args[0]); err != nil {
				return &failure{exitFailed, fmt.Errorf("cannot write the manual pages: %w", err)}
			}
			return nil
		},
	}
}
