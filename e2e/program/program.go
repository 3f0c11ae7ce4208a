// Package program builds the executables that tests run, such as mqedge itself.
//
// It uses the same build settings as `make build` and `make test`. Go's build cache keeps a separate copy of every package for each
// combination of compiler flags and cgo, so different settings would compile the standard library and all dependencies again.
package program

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// Mqedge writes the current version of mqedge to a file. If MQEDGE_TEST_PROGRAM is set, as by `make test`, it copies that program.
func Mqedge(file string) error {
	built := os.Getenv("MQEDGE_TEST_PROGRAM")
	if built == "" {
		return Build(file, "github.com/mqedge/mqedge/cmd/mqedge")
	}
	// If this process wrote the file, a child of another test could inherit it, and it could not be run: https://go.dev/issue/22315.
	return run(exec.Command("cp", built, file))
}

// Build builds a main package into a file, with further flags for go build.
func Build(file, pkg string, flags ...string) error {
	return run(buildCommand("", file, pkg, flags...))
}

// Commit writes the source of a commit into an empty directory, builds its mqedge there, and returns the program. It must be called from a
// package directly below the repository's root.
func Commit(dir, commit string) (file string, err error) {
	source := filepath.Join(dir, "source.tar")
	if err := run(exec.Command("git", "-C", "..", "archive", "-o", source, commit)); err != nil {
		return "", fmt.Errorf("cannot read commit %s, which needs git and the complete history: %w", commit, err)
	}
	if err := run(exec.Command("tar", "-x", "-f", source, "-C", dir)); err != nil {
		return "", err
	}
	file = filepath.Join(dir, "mqedge")
	return file, run(buildCommand(dir, file, "./cmd/mqedge"))
}

func buildCommand(dir, file, pkg string, flags ...string) *exec.Cmd {
	args := []string{"build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-ldflags=-s -w", "-o", file}
	build := exec.Command("go", slices.Concat(args, flags, []string{pkg})...)
	build.Dir = dir
	if !slices.Contains(flags, "-race") { // The race detector needs cgo.
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
	}
	return build
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}
