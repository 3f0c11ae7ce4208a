// Command gotest runs go test with its arguments, and prints each package when it ends and each test when it fails. By itself, go test
// prints packages in the order of its arguments, so a slow one hides all others. The lines and the exit code are those of go test.
//
// At the end it lists the tests that were skipped, which go test shows only with -v.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			os.Exit(exit.ExitCode())
		}
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	skipped, err := os.CreateTemp("", "mqedge-skipped-")
	if err != nil {
		return err
	}
	defer os.Remove(skipped.Name())
	defer skipped.Close()

	test := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	test.Env = append(os.Environ(), "MQEDGE_TEST_REPORT="+skipped.Name()) // Package testneed writes it.
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return err
	}
	printEvents(os.Stdout, events)

	report, err := os.ReadFile(skipped.Name())
	fmt.Print(strings.Join(slices.Compact(slices.Sorted(strings.Lines(string(report)))), ""))
	return errors.Join(test.Wait(), err)
}
