package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin/terminal"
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
)

// help returns cobra's text with the passages that are too wide broken anew. Examples stay whole, so that they can be copied.
func help(cmd *cobra.Command, width int) string {
	text := cmp.Or(cmd.Long, cmd.Short) + "\n\n" + cmd.UsageString()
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
