package main

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"
)

// gossipKeySize is the length of a key in bytes: AES-256.
const gossipKeySize = 32

func newKeygen() *cobra.Command {
	return &cobra.Command{
		Use:        "keygen [FILE]",
		Short:      "Write a new gossip key into a file that only you can read",
		SuggestFor: []string{"genkey"},
		Long: `Create a key that encrypts gossip, for use as gossip.key_file. Every member needs the
same key, even on loopback. The key is 32 random bytes in base64. keygen writes the key
into a new FILE, which only its owner can read, and never overwrites an existing file.
Without FILE, keygen prints the key.

Exit codes: 0 success, 1 the file exists or cannot be written.`,
		Example: "  mqedge keygen /etc/mqedge/gossip.keys",
		Args:    takes(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			line := newGossipKey()
			if len(args) == 1 {
				if err := createFile(args[0], []byte(line), 0o600); err != nil {
					return &failure{code: exitFailed, err: err}
				}
				return nil
			}
			if info, err := os.Stdout.Stat(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
				fmt.Fprintln(cmd.ErrOrStderr(), "mqedge: other users can read this file: run mqedge keygen FILE instead of redirecting the output")
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), line)
			return err
		},
	}
}

// newGossipKey returns a random key as a line of a key file.
func newGossipKey() string {
	key := make([]byte, gossipKeySize)
	rand.Read(key) // It never fails.
	return base64.StdEncoding.EncodeToString(key) + "\n"
}

// createFile creates a new file with exactly this mode, whatever the umask and the default ACL of the directory.
func createFile(name string, content []byte, mode os.FileMode) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists and was not changed: choose another name, or remove it first", name)
	}
	if err != nil {
		return err
	}
	err = f.Chmod(mode)
	if err == nil {
		_, err = f.Write(content)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name)) // half a file is of no use
	}
	return nil
}
