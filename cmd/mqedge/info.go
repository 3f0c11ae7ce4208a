package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/configs"
)

func newSchema() *cobra.Command {
	var markdown bool
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of the configuration, for editors",
		Long: `Print the JSON Schema of the configuration. An editor with the YAML language
server completes keys and marks errors if the configuration begins with

  # yaml-language-server: $schema=mqedge.schema.json

and the schema is in the same directory: mqedge schema > mqedge.schema.json`,
		Args: takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			text := configs.Schema()
			if markdown {
				text = configs.Markdown()
			}
			_, err := cmd.OutOrStdout().Write(text)
			return err
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "print a reference of all keys as Markdown instead")
	return cmd
}

func newCompletion() *cobra.Command {
	shells := []string{"bash", "zsh", "fish", "powershell"}
	return &cobra.Command{
		Use:   "completion SHELL",
		Short: "Print the completion script for bash, zsh, fish or powershell",
		Long: `Print a script with which your shell completes mqedge's commands and flags. SHELL is
bash, zsh, fish or powershell.`,
		ValidArgs: shells,
		Example:   "  mqedge completion bash > /etc/bash_completion.d/mqedge",
		Args: cobra.MatchAll(takes(1, 1), func(_ *cobra.Command, args []string) error {
			if !slices.Contains(shells, args[0]) {
				return fmt.Errorf("there is no completion for %q: the shells are %s", args[0], strings.Join(shells, ", "))
			}
			return nil
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			root, out := cmd.Root(), cmd.OutOrStdout()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(out, true)
			case "zsh":
				return root.GenZshCompletion(out)
			case "fish":
				return root.GenFishCompletion(out, true)
			default:
				return root.GenPowerShellCompletionWithDesc(out)
			}
		},
	}
}
