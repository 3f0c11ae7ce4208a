package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
)

// addGroup adds commands that the help lists under a title. Those without a group are listed last.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// setUpHelp makes all help fit the terminal, and lets `mqedge help` guess a misspelled command.
func setUpHelp(root *cobra.Command) {
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), help(cmd, textWidth())) })
	root.InitDefaultHelpCmd()
	command, _, _ := root.Find([]string{"help"})
	command.Args = func(_ *cobra.Command, args []string) error {
		meant, rest, err := root.Find(args)
		if err != nil || !meant.HasSubCommands() {
			return err
		}
		return noCommand(meant, rest)
	}
}

var (
	// passage is an indented line, or a run of lines that are not.
	passage = regexp.MustCompile(`(?m)^ .*\n|(^\S.*\n)+`)
	// twoColumns is a flag, a command or a signal with its description.
	twoColumns = regexp.MustCompile(`^( +\S.*?  +)(\S.*)`)
	// optionalValue is how pflag shows a flag that may be given without a value: " NAME[=NoOptDefVal]".
	optionalValue = regexp.MustCompile(` ([A-Z:]+)\[=.*\]$`)
)

// help returns cobra's text with the passages that are too wide broken anew. Examples stay whole, so that they can be copied.
func help(cmd *cobra.Command, width int) string {
	text := cmp.Or(cmd.Long, cmd.Short) + "\n\n" + cmd.UsageString()
	for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
		text = strings.Replace(text, flags.FlagUsages(), flagUsages(flags), 1)
	}
	return passage.ReplaceAllStringFunc(text, func(p string) string {
		if !slices.ContainsFunc(strings.Split(p, "\n"), func(line string) bool { return utf8.RuneCountInString(line) > width }) {
			return p
		}
		if p[0] != ' ' {
			return terminal.Hanging("", p, width)
		}
		if columns := twoColumns.FindStringSubmatch(p); columns != nil {
			return terminal.Hanging(columns[1], columns[2], width)
		}
		return p
	})
}

// flagUsages returns a line for each flag, with its description. pflag's own lines add [=true|false] to each switch, and show an optional
// value after a space, where it would be taken for an argument.
func flagUsages(flags *pflag.FlagSet) string {
	var b strings.Builder
	columns := tabwriter.NewWriter(&b, 0, 0, 3, ' ', 0)
	for line := range strings.Lines(flags.FlagUsages()) {
		parts := twoColumns.FindStringSubmatch(line)
		flag := strings.TrimSuffix(strings.TrimRight(parts[1], " "), "[=true|false]")
		fmt.Fprintf(columns, "%s\t%s\n", optionalValue.ReplaceAllString(flag, "[=$1]"), parts[2])
	}
	columns.Flush()
	return b.String()
}
