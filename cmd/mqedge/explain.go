package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/configs"
)

func newExplain() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:        "explain [KEY]",
		Short:      "Explain a configuration key and its values",
		SuggestFor: []string{"describe", "config", "man"},
		Long: `Show what a configuration key does, its possible values and its default. For a
section, list its keys. Without KEY, list the sections of the file.

For the name of a listener or an upstream, you can also write NAME or *. You can omit
the indexes of lists. These commands are equivalent:
  mqedge explain upstreams.emqx.health.active.type
  mqedge explain 'upstreams.*.health.active.type'

Exit codes: 0 success, 2 no such key.`,
		Args: takes(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			k, err := configs.Keys().Find(strings.Join(args, ""))
			if err != nil {
				return &failure{code: exitUsage, err: err}
			}
			if asJSON {
				return printJSON(cmd.OutOrStdout(), k)
			}
			_, err = io.WriteString(cmd.OutOrStdout(), explain(k, textWidth()))
			return err
		},
		ValidArgsFunction: func(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return completions(typed), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		},
	}
	jsonFlag(cmd, &asJSON)
	return cmd
}

func explain(k configs.Key, width int) string {
	var b strings.Builder
	line := func(head, text string) {
		if text != "" {
			b.WriteString(terminal.Hanging(head, text, width))
		}
	}
	if k.Path != "" {
		line("", k.Path)
		line("  ", k.Text)
		b.WriteByte('\n')
		line("  value    ", k.Value)
		if k.Required {
			k.Default = "none, the key is required"
		}
		line("  default  ", k.Default)
		line("  since    ", k.Since)
		if len(k.Keys) > 0 {
			b.WriteByte('\n')
		}
	}
	return b.String() + keyTable(k.Keys, width)
}

// keyTable lists keys with their defaults and texts. After a long default, the text begins on the next line.
func keyTable(keys []configs.Key, width int) string {
	const maxDefault = len("required")
	value := func(k configs.Key) string {
		return cmp.Or(k.Default, map[bool]string{true: "required"}[k.Required], "…")
	}
	names, defaults := 0, 0
	for _, k := range keys {
		names, defaults = max(names, len(k.Name())), max(defaults, min(utf8.RuneCountInString(value(k)), maxDefault))
	}
	var b strings.Builder
	for _, k := range keys {
		name, shown := k.Name(), value(k)
		if len(shown) > maxDefault {
			b.WriteString(terminal.Hanging(fmt.Sprintf("  %-*s  ", names, name), shown, width))
			name, shown = "", ""
		}
		b.WriteString(terminal.Hanging(fmt.Sprintf("  %-*s  %-*s  ", names, name, defaults, shown), k.Text, width))
	}
	return b.String()
}

// completions returns the paths one level below what is typed.
func completions(typed string) []string {
	section, prefix := configs.Keys(), ""
	if parent, _, found := strings.CutLast(typed, "."); found {
		at, err := section.Find(parent)
		if err != nil {
			return nil
		}
		section, prefix = at, parent+"."
	}
	var list []string
	nameComesNext := section.Named() && strings.Count(prefix, ".") == strings.Count(section.Path, ".")+1
	if nameComesNext { // As after "upstreams.", where the user chooses the name.
		return []string{prefix + "NAME."}
	}
	for _, k := range section.Keys {
		if word := prefix + k.Name(); strings.HasPrefix(word, typed) {
			if len(k.Keys) > 0 {
				list = append(list, word+".\t"+k.Text, word+"\t"+k.Text)
			} else {
				list = append(list, word+"\t"+k.Text)
			}
		}
	}
	return list
}
