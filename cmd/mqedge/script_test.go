package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) {
	testscript.Main(testselect.Of(m, testselect.WholePackage), map[string]func(){"mqedge": main})
}

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

func TestLongScripts(t *testing.T) { runScripts(t, "testdata/longscript") }

func runScripts(t *testing.T, dir string) {
	testscript.Run(t, testscript.Params{
		Dir:   dir,
		Setup: setUp,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits":    exits,
			"isjson":   isJSON,
			"checkall": checkAll,
		},
		Condition:           condition,
		RequireExplicitExec: true,
	})
}

// condition defines [installed], which is true on a host with a configuration in /etc. Scripts must not use that file.
func condition(name string) (bool, error) {
	if name != "installed" {
		return false, errors.New("unknown condition " + name)
	}
	return firstConfig("", systemConfig) != "", nil
}

// setUp puts certs/cert.pem and certs/key.pem, the example configurations and the bad ones into the folder of a script.
func setUp(env *testscript.Env) error {
	for _, from := range []string{"examples", "testdata/bad"} {
		to := filepath.Join(env.WorkDir, filepath.Base(from))
		if err := os.CopyFS(to, os.DirFS(filepath.Join("../../configs", from))); err != nil {
			return err
		}
	}
	authority, err := ca.New()
	if err != nil {
		return err
	}
	cert, key, err := authority.Issue(ca.Leaf{CommonName: "edge.example", DNSNames: []string{"edge.example"}})
	if err != nil {
		return err
	}
	dir, bad := filepath.Join(env.WorkDir, "certs"), filepath.Join(env.WorkDir, "bad", "certs")
	return errors.Join(
		os.Mkdir(bad, 0o755),
		os.WriteFile(filepath.Join(bad, "empty"), nil, 0o644), // two of the bad ones only get warnings if it is there
		os.Mkdir(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "cert.pem"), cert, 0o644),
		os.WriteFile(filepath.Join(dir, "key.pem"), key, 0o600),
	)
}

// exits runs `exits CODE mqedge ARG...` and checks the exit code and that there is no panic. It sets stdout and stderr as exec does.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE PROGRAM ARG...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	var exit *exec.ExitError
	if err := ts.Exec(args[1], args[2:]...); errors.As(err, &exit) {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if code != want {
		ts.Fatalf("exit code %d, want %d", code, want)
	}
	if errs := ts.ReadFile("stderr"); strings.Contains(errs, "panic:") || strings.Contains(errs, "goroutine ") {
		ts.Fatalf("it panicked")
	}
}

// isJSON checks that a file, or stdout, contains one JSON value.
func isJSON(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: isjson FILE")
	}
	if !json.Valid([]byte(ts.ReadFile(args[0]))) {
		ts.Fatalf("%s is not JSON", args[0])
	}
}

// problemLine is a line of `mqedge check`.
var problemLine = regexp.MustCompile(`^\S+\.yaml:\d+:\d+: (warning: )?\S`)

// checkAll runs `mqedge check` on every file of a folder. Each line must begin with a position. The exit code must be 2
// unless there are only warnings.
func checkAll(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: checkall DIR")
	}
	files, err := filepath.Glob(filepath.Join(ts.MkAbs(args[0]), "*.yaml"))
	ts.Check(err)
	if len(files) < 20 {
		ts.Fatalf("%d files in %s", len(files), args[0])
	}
	for _, file := range files {
		rel := filepath.Join(args[0], filepath.Base(file))
		code := "0"
		if hasErrors(ts, file) {
			code = "2"
		}
		exits(ts, false, []string{code, "mqedge", "check", rel})
		for line := range strings.Lines(ts.ReadFile("stdout")) {
			if !problemLine.MatchString(line) && line != rel+": ok\n" {
				ts.Fatalf("%s: not a position and a problem: %q", rel, line)
			}
		}
	}
}

// hasErrors reads the expected problems of a file, which package configs tests.
func hasErrors(ts *testscript.TestScript, file string) bool {
	for line := range strings.Lines(ts.ReadFile(strings.TrimSuffix(file, ".yaml") + ".txt")) {
		if !strings.Contains(line, ": warning: ") {
			return true
		}
	}
	return false
}
