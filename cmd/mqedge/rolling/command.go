package rolling

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/shellword"
)

const (
	placeholder = "{}"
	// killAfter is how long a canceled command may take to end after SIGTERM.
	killAfter = 5 * time.Second
)

// Command is a program with its arguments. No shell reads it.
type Command []string

// HasPlaceholder reports whether the command differs from node to node.
func (c Command) HasPlaceholder() bool {
	return slices.ContainsFunc(c, func(word string) bool { return strings.Contains(word, placeholder) })
}

// For returns the command that restarts a node.
func (c Command) For(n Node) (filled Command) {
	for _, word := range c {
		filled = append(filled, strings.ReplaceAll(word, placeholder, n.Value))
	}
	return filled
}

// LookUp returns an error if the program does not exist or is not executable.
func (c Command) LookUp() error {
	_, err := exec.LookPath(c[0])
	if err != nil && strings.Contains(c[0], " ") {
		return fmt.Errorf("%w; no shell reads the command, so omit the quotes, or write sh -c before them", err)
	}
	return err
}

// Run waits for the command, and terminates it when ctx ends. In may be nil.
func (c Command) Run(ctx context.Context, in io.Reader, out, errs io.Writer) error {
	cmd := exec.CommandContext(ctx, c[0], c[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, errs
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = killAfter
	return cmd.Run()
}

// String returns the command as it is typed into a shell.
func (c Command) String() string {
	var words []string
	for i, word := range c {
		// An argument such as node1=10.0.0.11 is easier to read without quotes. As the first word, it would set a variable.
		name, value, _ := strings.Cut(word, "=")
		if isPair := i > 0 && name != "" && value != ""; isPair {
			words = append(words, shellword.Quote(name)+"="+shellword.Quote(value))
		} else {
			words = append(words, shellword.Quote(word))
		}
	}
	return strings.Join(words, " ")
}
