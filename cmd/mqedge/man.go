package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// newMan is for those who make packages. It is hidden, because users have --help.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:    "man DIRECTORY",
		Short:  "Write the manual pages",
		Long:   "Write a manual page for each command. SOURCE_DATE_EPOCH sets their date.",
		Hidden: true,
		Args:   takes(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			date := time.Now()
			if seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64); err == nil {
				date = time.Unix(seconds, 0).UTC()
			}
			if err := writeManPages(args[0], cmd.Root(), date); err != nil {
				return &failure{exitFailed, fmt.Errorf("cannot write the manual pages: %w", err)}
			}
			return nil
		},
	}
}

// writeManPages writes the pages of a command and its subcommands.
func writeManPages(dir string, cmd *cobra.Command, date time.Time) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, sub := range cmd.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if err := writeManPages(dir, sub, date); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, manName(cmd)+".1"), []byte(manPage(cmd, date)), 0o644)
}

// manPage returns the text of --help as roff. Cobra's own generator reads that text as Markdown, which breaks its tables.
func manPage(cmd *cobra.Command, date time.Time) string {
	cmd.InitDefaultHelpFlag()
	var b strings.Builder
	section := func(title, text string) {
		if text != "" {
			fmt.Fprintf(&b, ".SH %s\n%s", title, text)
		}
	}
	// No hyphenation, so that keys and flags can be copied.
	fmt.Fprintf(&b, ".TH %s 1 %s \"mqedge %s\"\n.nh\n.ad l\n", strings.ToUpper(manName(cmd)), date.Format(time.DateOnly), version())
	section("NAME", manName(cmd)+` \- `+roff(cmd.Short)+"\n")
	section("SYNOPSIS", manText(cmd.UseLine()))
	section("DESCRIPTION", manText(cmp.Or(cmd.Long, cmd.Short+".")))
	section("COMMANDS", manCommands(cmd))
	section("OPTIONS", manOptions(cmd))
	section("EXAMPLES", manText(cmd.Example))
	if cmd.HasParent() {
		section("SEE ALSO", ".BR "+roff(manName(cmd.Parent()))+" (1)\n")
	} else {
		section("SEE ALSO", "https://github.com/mqedge/mqedge\n")
	}
	return b.String()
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

func manCommands(cmd *cobra.Command) string {
	var b strings.Builder
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			fmt.Fprintf(&b, ".TP\n.BR %s (1)\n%s", roff(manName(sub)), manText(sub.Short))
		}
	}
	return b.String()
}

func manOptions(cmd *cobra.Command) string {
	var b strings.Builder
	for line := range strings.Lines(flagUsages(cmd.LocalFlags()) + flagUsages(cmd.InheritedFlags())) {
		flag, usage, _ := strings.Cut(strings.TrimSpace(line), "  ")
		fmt.Fprintf(&b, ".TP\n.B %s\n%s", roff(flag), manText(strings.TrimSpace(usage)))
	}
	return b.String()
}

// manText lets man wrap paragraphs, but not indented lines, which are tables and commands.
func manText(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		switch line = roff(strings.TrimRight(line, " \n")); {
		case line == "":
			b.WriteString(".PP\n")
		case line[0] == ' ':
			fmt.Fprintf(&b, ".nf\n%s\n.fi\n", line)
		default:
			fmt.Fprintf(&b, "\\&%s\n", line) // without \&, a leading dot would be a request
		}
	}
	return b.String()
}

// roff escapes the characters that man would interpret, or replace by typographic ones.
func roff(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, `"`, `\(dq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`).Replace(text)
}
