package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
)

// The configuration files that are used if the command line names none, in this order.
const (
	localConfig  = "mqedge.yaml"
	systemConfig = "/etc/mqedge/mqedge.yaml"
)

// defaultConfigHelp is a paragraph in the help of each command that has a configFlag.
const defaultConfigHelp = "The default FILE is ./" + localConfig + " if it exists, and otherwise " + systemConfig + "."

var errEmptyConfigName = errors.New("the name of the configuration FILE is empty")

// configFlag is the configuration file of a command: its argument, the value of -c, or a default file.
type configFlag struct{ file string }

func (f *configFlag) add(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&f.file, "config", "c", "", "the configuration `FILE`; -c FILE means the same as giving FILE as an argument")
	cmd.MarkFlagFilename("config", "yaml", "yml")
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 || f.file != "" {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
	}
}

// find returns the file that the command line names, or else the first default file that exists. It returns "" if there is none. An empty
// name, as from an unset shell variable, does not select a default file.
func (f *configFlag) find(cmd *cobra.Command, args []string) (string, error) {
	switch {
	case usesDefaultConfig(cmd, args):
		return firstConfig(localConfig, systemConfig), nil
	case len(args) == 0:
		return f.file, nil
	case f.file != "" && f.file != args[0]:
		return "", errors.New("two configuration files were given: write FILE or -c FILE")
	}
	return args[0], nil
}

// required is like find, but fails if there is no file.
func (f *configFlag) required(cmd *cobra.Command, args []string) (string, error) {
	file, err := f.find(cmd, args)
	switch {
	case err != nil || file != "":
		return file, err
	case usesDefaultConfig(cmd, args):
		// A plain usage error would end with the command's example, which names one of the missing files.
		return "", &failure{code: exitUsage, err: fmt.Errorf("%s needs the configuration FILE, because neither ./%s nor %s exists\n%s",
			cmd.Name(), localConfig, systemConfig, firstSteps(cmd.Name()))}
	}
	return "", errEmptyConfigName
}

// firstSteps says how to create a configuration, and to run a command with it.
func firstSteps(command string) string {
	return "To get started, create ./" + localConfig + " for the EMQX node at HOST:\n\n  mqedge init HOST\n  mqedge " + command
}

// usesDefaultConfig reports whether the command line names no configuration file.
func usesDefaultConfig(cmd *cobra.Command, args []string) bool {
	return len(args) == 0 && !cmd.Flags().Changed("config")
}

// firstConfig returns local or system, whichever exists first, or "". A file that exists but cannot be read is returned, so that the user
// sees why, and never gets the other configuration by accident.
func firstConfig(local, system string) string {
	// Lstat needs no read permission on the file. If it fails, local counts as missing, because after `sudo -u mqedge` the working
	// directory is often not accessible.
	if _, err := os.Lstat(local); err == nil {
		return local
	}
	if _, err := os.Lstat(system); !errors.Is(err, fs.ErrNotExist) {
		return system
	}
	return ""
}
