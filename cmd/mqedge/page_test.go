package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestThePageOfCommandsIsUpToDate(t *testing.T) {
	const file, marker = "../../docs/reference/commands.md", "<!-- The rest is written by go test ./cmd/mqedge -run Page -update -->\n"
	written, _, _ := strings.Cut(string(must.Value(os.ReadFile(file))(t)), marker)
	want := written + marker + commandsAsMarkdown(leaves(newRoot()))
	if *update {
		must.Succeed(t, os.WriteFile(file, []byte(want), 0o644))
	}
	if string(must.Value(os.ReadFile(file))(t)) != want {
		t.Errorf("%s is not up to date: run this test with -update", file)
	}
}

// leaves returns the visible commands that have no subcommands.
func leaves(cmd *cobra.Command) []*cobra.Command {
	if !cmd.HasSubCommands() {
		return []*cobra.Command{cmd}
	}
	var found []*cobra.Command
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			found = append(found, leaves(sub)...)
		}
	}
	return found
}

// commandsAsMarkdown returns the help of the commands. A flag that several of them have with the same meaning is explained once.
func commandsAsMarkdown(commands []*cobra.Command) string {
	const header = "\n| flag | meaning |\n|---|---|\n"
	users := make(map[string][]string) // The commands that have a flag, by the flag's row.
	for _, cmd := range commands {
		for _, row := range flagRows(cmd) {
			users[row] = append(users[row], "`"+strings.TrimPrefix(cmd.CommandPath(), "mqedge ")+"`")
		}
	}
	var b strings.Builder
	b.WriteString("\n## Common flags\n" + header + commonFlagRows(users))
	var previous *cobra.Command
	for _, cmd := range commands {
		b.WriteString(helpAsMarkdown(cmd, previous))
		previous = cmd
		var own, common []string
		for _, row := range flagRows(cmd) {
			if len(users[row]) == 1 {
				own = append(own, row)
			} else {
				common = append(common, "`"+flagOfRow(row)+"`")
			}
		}
		if len(own) > 0 {
			b.WriteString(header + strings.Join(own, ""))
		}
		if len(common) > 0 {
			b.WriteString("\n" + terminal.Hanging("", "[Common flags](#common-flags): "+strings.Join(common, ", "), 140))
		}
	}
	return b.String()
}

// commonFlagRows returns the rows that several commands have. If a flag has two such rows, a row names its commands unless
// it has more of them than the other row.
func commonFlagRows(users map[string][]string) string {
	rows := slices.DeleteFunc(slices.Sorted(maps.Keys(users)), func(row string) bool { return len(users[row]) == 1 })
	var b strings.Builder
	for _, row := range rows {
		hasWiderUse := func(other string) bool {
			return other != row && flagOfRow(other) == flagOfRow(row) && len(users[other]) >= len(users[row])
		}
		if slices.ContainsFunc(rows, hasWiderUse) {
			b.WriteString(strings.Replace(row, "` | ", "` | in "+strings.Join(users[row], ", ")+": ", 1))
		} else {
			b.WriteString(row)
		}
	}
	return b.String()
}

func flagOfRow(row string) string { return regexp.MustCompile(`--[a-z-]+`).FindString(row) }

// helpAsMarkdown returns the heading, the help and the examples of a command. A subcommand omits the paragraphs that its previous sibling
// has too, and a usage line is omitted if it only repeats the heading.
func helpAsMarkdown(cmd, previous *cobra.Command) string {
	paragraphs, reference := strings.Split(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n"), ""
	isSubcommand := cmd.Parent().HasParent()
	if isSubcommand && previous != nil && previous.Parent() == cmd.Parent() {
		paragraphs = slices.DeleteFunc(paragraphs, func(p string) bool { return strings.Contains(previous.Long, p) })
		reference = fmt.Sprintf("\nThe rest of the help text is the same as for `%s` above.\n", previous.CommandPath())
	}
	if takesArguments := strings.TrimSuffix(cmd.UseLine(), " [flags]") != cmd.CommandPath(); takesArguments {
		paragraphs = slices.Insert(paragraphs, 0, cmd.UseLine())
	}
	if cmd.Example != "" {
		paragraphs = append(paragraphs, "Examples:\n"+cmd.Example)
	}
	return fmt.Sprintf("\n## %s\n\n```text\n%s\n```\n%s", cmd.CommandPath(), strings.Join(paragraphs, "\n\n"), reference)
}

func flagRows(cmd *cobra.Command) []string {
	var rows []string
	for line := range strings.Lines(strings.ReplaceAll(flagUsages(cmd.LocalFlags()), "|", `\|`)) {
		flag, usage, _ := strings.Cut(strings.TrimSpace(line), "  ")
		rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", flag, strings.TrimSpace(usage)))
	}
	return rows
}
