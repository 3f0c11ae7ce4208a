// Command gotest wraps go test, and prints each package as soon as it ends and each test as soon as it fails. Plain go test prints packages
// in the order of its arguments, so one slow package hides the results of all later packages. gotest passes its arguments to go test, and
// keeps the output lines and the exit code of go test.
//
// At the end, gotest prints one line for each reason why tests were skipped, which go test shows only with -v. Then follow the verdict, and
// the name and first lines of each failed test. After a failure, the last line names a file that has the whole output.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/mqedge/mqedge/internal/test/testlog"
)

func main() {
	os.Exit(runAndKeep(os.Stdout, os.Args[1:]))
}

// runAndKeep runs the tests, and keeps the output of a failed run, because a rare failure may not come again.
func runAndKeep(out io.Writer, args []string) (exitCode int) {
	var whole testlog.Buffer
	both := io.MultiWriter(&whole, out)
	exitCode, err := run(both, args)
	if err != nil {
		fmt.Fprintln(both, "gotest:", err)
		exitCode = 1
	}
	if exitCode == 0 {
		return 0
	}
	if file, err := keep(whole.String()); err != nil {
		fmt.Fprintf(out, "The output could not be kept: %v. TMPDIR selects another directory.\n", err)
	} else {
		fmt.Fprintln(out, "The whole output is in", file)
	}
	return exitCode
}

// keep writes the output to a new file, so that no later run replaces it.
func keep(output string) (name string, err error) {
	file, err := os.CreateTemp("", "mqedge-test-*.log")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(output)
	return file.Name(), errors.Join(err, file.Close())
}

func run(out io.Writer, args []string) (exitCode int, err error) {
	results, exitCode, err := goTest(out, args)
	if err != nil {
		return 0, err
	}
	if exitCode == 0 && len(results.failures()) > 0 {
		exitCode = 1
	}
	results.print(out, exitCode)
	return exitCode, nil
}

// goTest runs go test and prints its output. A test that fails is no error.
func goTest(out io.Writer, args []string) (results *summary, exitCode int, err error) {
	test := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	test.Stderr = out
	events, err := test.StdoutPipe()
	if err != nil {
		return nil, 0, err
	}
	if err := test.Start(); err != nil {
		return nil, 0, err
	}
	results = printEvents(out, events)
	err = test.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return results, exit.ExitCode(), nil
	}
	return results, 0, err
}
