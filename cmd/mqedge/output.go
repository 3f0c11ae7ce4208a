package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/safetext"
)

// jsonFlag adds --json. docs/reference/json.md lists the fields of each command.
func jsonFlag(cmd *cobra.Command, asJSON *bool) {
	cmd.Flags().BoolVar(asJSON, "json", false, "print JSON for scripts, instead of text")
}

func printJSON(out io.Writer, value any) error {
	var document bytes.Buffer
	enc := json.NewEncoder(&document)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	err := enc.Encode(value)
	if err == nil {
		_, err = out.Write(safetext.JSON(document.Bytes()))
	}
	if err != nil {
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

// isTerminal reports whether a reader or a writer is a terminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// warnUnsaved passes on the server's note that a restart will end the effect of a command. The note includes the remedy, and is empty if the command was saved.
func warnUnsaved(w io.Writer, reason string) {
	if reason != "" {
		fmt.Fprintf(w, "note: %s\n", admin.Printable(reason))
	}
}
