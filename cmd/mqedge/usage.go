package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/shellword"
)

// takes allows between minArgs and maxArgs arguments. Its errors name the arguments as cmd.Use does.
func takes(minArgs, maxArgs int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		_, wanted, _ := strings.Cut(cmd.Use, " ")
		wanted = strings.ReplaceAll(strings.Trim(wanted, "[]"), " ", " and ")
		switch {
		case len(args) < minArgs:
			return fmt.Errorf("%s needs %s", cmd.Name(), wanted)
		case len(args) > maxArgs && maxArgs == 0 && isConfigArgument(cmd, args[0]):
			return fmt.Errorf("%s takes no arguments: to name the configuration of the edge, write -c %s", cmd.Name(), shellword.Path(args[0]))
		case len(args) > maxArgs && maxArgs == 0:
			return fmt.Errorf("%s takes no arguments, but %q was given", cmd.Name(), args[0])
		case len(args) > maxArgs:
			return fmt.Errorf("%s takes only %s, but %q was also given", cmd.Name(), wanted, args[maxArgs])
		}
		return nil
	}
}

// isConfigArgument reports whether an argument is probably meant as the value of -c, as it is for run.
func isConfigArgument(cmd *cobra.Command, arg string) bool {
	return cmd.Flag("config") != nil && slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(arg))
}

// exclusive refuses a command line with more than one of these flags.
func exclusive(flags ...string) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		set := slices.DeleteFunc(slices.Clone(flags), func(name string) bool { return !cmd.Flags().Changed(name) })
		if len(set) > 1 {
			return fmt.Errorf("write either --%s or --%s, not both", set[0], set[1])
		}
		return nil
	}
}

// notEmpty refuses an empty value for these flags. An unset variable in a script would otherwise turn a filter off.
func notEmpty(flags ...string) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		for _, name := range flags {
			if f := cmd.Flags().Lookup(name); f.Changed && f.Value.String() == "" {
				return fmt.Errorf("--%s is empty", name)
			}
		}
		return nil
	}
}

// noCommand allows no arguments to a command that has others below it, and guesses which of them was meant.
func noCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	word := args[0]
	cmd.SuggestionsMinimumDistance = 2
	if meant := cmd.SuggestionsFor(word); len(meant) > 0 {
		return fmt.Errorf("unknown command %q: did you mean %s?", word, strings.Join(meant, " or "))
	}
	if info, err := os.Stat(word); err != nil || info.IsDir() {
		return fmt.Errorf("unknown command %q", word)
	}
	program := configs.Foreign(word)
	if program == "" && cmd.HasParent() {
		program = "nginx"
	}
	if program != "" {
		return fmt.Errorf("%s is a file, not a command: to convert it, write mqedge import %s %s", word, program, shellword.Path(word))
	}
	return fmt.Errorf("%s is a file, not a command: write mqedge run %s, or mqedge check %[2]s", word, shellword.Path(word))
}

// flagError explains an error in a flag.
func flagError(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		return noCommand(cmd, cmd.Flags().Args()) // the flag is not the mistake
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return unknownFlag(cmd, unknown, err)
	}
	if bad, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		cause := bad.Unwrap()
		if bad.GetFlag().Value.Type() == "int" { // pflag's own message does not quote the value.
			cause = fmt.Errorf("%q is not a whole number", bad.GetValue())
		}
		return fmt.Errorf("--%s: %w", bad.GetFlag().Name, cause)
	}
	return err
}

func unknownFlag(cmd *cobra.Command, unknown *pflag.NotExistError, err error) error {
	name := unknown.GetSpecifiedName()
	if !cmd.HasParent() {
		return fmt.Errorf("%w: write a command first, such as mqedge run FILE or mqedge check FILE", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if meant := configs.Suggest(name, names); meant != "" && len(name) > 1 {
		return fmt.Errorf("%w: did you mean --%s?", err, meant)
	}
	return err
}

// printUsageError adds an example and the command that explains more.
func printUsageError(cmd *cobra.Command, err error) {
	fmt.Fprintf(os.Stderr, "mqedge: %v\n", err)
	if example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n"); example != "" {
		fmt.Fprintf(os.Stderr, "Example: %s\n", example)
	}
	path := strings.TrimSuffix(strings.TrimPrefix(cmd.CommandPath(), "mqedge"), " help")
	fmt.Fprintf(os.Stderr, "Try `mqedge help%s`.\n", path)
}
