package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/survey"
)

// loginFlags are the flags with which init and import log in at the brokers.
type loginFlags struct {
	username, passwordFile string
}

func (f *loginFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.username, "username", "", "the MQTT user `NAME` for testing the nodes, and for the delivery check in the new configuration")
	cmd.Flags().StringVar(&f.passwordFile, "password-file", "", "the `FILE` with the password for --username; the new configuration refers to this file")
}

// read returns the login, which is anonymous without the flags. It keeps a relative path, which suits a file in the current directory.
func (f *loginFlags) read() (survey.Login, error) {
	switch {
	case f.username == "" && f.passwordFile == "":
		return survey.Login{}, nil
	case f.username == "" || f.passwordFile == "":
		return survey.Login{}, errors.New("--username and --password-file belong together: give both, or neither")
	case !utf8.ValidString(f.username) || strings.ContainsFunc(f.username, unicode.IsControl):
		return survey.Login{}, fmt.Errorf("--username %q has a character that MQTT does not allow: remove it", f.username)
	}
	login, err := survey.ReadLogin(f.username, f.passwordFile)
	if err != nil {
		return login, fmt.Errorf("--password-file: %w", err)
	}
	return login, nil
}

// readAbsolute is like read, but makes the path absolute, for a configuration that may be saved anywhere. It warns if the systemd service
// could not open the password file.
func (f *loginFlags) readAbsolute(say survey.SayFunc) (survey.Login, error) {
	if f.passwordFile == "" {
		return f.read()
	}
	path, err := filepath.Abs(f.passwordFile)
	if err != nil {
		return survey.Login{}, fmt.Errorf("--password-file: %w", err)
	}
	absolute := loginFlags{f.username, path}
	login, err := absolute.read()
	if err == nil && isHiddenFromService(path) {
		say("The systemd service cannot see %s. To use the service, install that file, and give --password-file its new path:", shellWord(path))
		say("  sudo install -m 640 -g mqedge %s %s/", shellWord(path), filepath.Dir(systemConfig))
	}
	return login, err
}

// isHiddenFromService reports whether the unit's ProtectHome or PrivateTmp applies to an absolute path.
func isHiddenFromService(path string) bool {
	hidden := []string{"/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"}
	return slices.ContainsFunc(hidden, func(dir string) bool { return strings.HasPrefix(path, dir) })
}
