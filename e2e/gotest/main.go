// Command gotest runs go test with the arguments after --, and prints each package when it ends and each test when it fails. By itself,
// go test prints packages in the order of its arguments, so a slow one hides all others. The lines and the exit code are those of go test.
//
// It ends with a line for each reason why tests were skipped, which go test shows only with -v, and then with the verdict, and the name
// and the first lines of each test that failed.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
)

func main() {
	save := flag.String("save-skipped", "", "write the list of the skipped tests to this `file`")
	only := flag.String("only", "", "run only the tests in this `file` from -save-skipped, and fail if one of them does not run")
	flag.Parse()
	code, err := run(flag.Args(), *save, *only)
	if err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		code = 1
	}
	os.Exit(code)
}

func run(args []string, saveFile, onlyFile string) (exitCode int, err error) {
	var wanted []testID
	if onlyFile != "" {
		if wanted, err = readList(onlyFile); err != nil {
			return 0, err
		}
		if len(wanted) == 0 {
			fmt.Println("PASSED: no test was skipped, so there is nothing to run")
			return 0, nil
		}
		args = slices.Concat(args, selecting(wanted))
	}
	results, exitCode, err := goTest(args)
	if err != nil {
		return 0, err
	}
	results.require(wanted)
	if exitCode == 0 && len(results.failures()) > 0 {
		exitCode = 1
	}
	results.print(os.Stdout, exitCode)
	if saveFile != "" {
		err = writeList(saveFile, results.with("skip"))
	}
	return exitCode, err
}

// goTest runs go test and prints its output. A test that fails is no error.
func goTest(args []string) (results *summary, exitCode int, err error) {
	test := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return nil, 0, err
	}
	if err := test.Start(); err != nil {
		return nil, 0, err
	}
	results = printEvents(os.Stdout, events)
	err = test.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return results, exit.ExitCode(), nil
	}
	return results, 0, err
}
