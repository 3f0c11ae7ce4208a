package main

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"strconv"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// jsonFlag adds --json. docs/json.md lists the fields of each command.
func jsonFlag(cmd *cobra.Command, asJSON *bool) {
	cmd.Flags().BoolVar(asJSON, "json", false, "print JSON")
}

func printJSON(out io.Writer, value any) error {
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(value); err != nil {
		return &failure{code: exitFailed, err: err}
	}
	return nil
}

// terminalWidth returns how many columns the output has: $COLUMNS, or those of the terminal. It is 0 if the output goes elsewhere.
func terminalWidth() int {
	if columns, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && columns > 0 {
		return columns
	}
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// textWidth is the width for sentences, which are hard to read in very long lines.
func textWidth() int { return min(cmp.Or(terminalWidth(), 80), 120) }
