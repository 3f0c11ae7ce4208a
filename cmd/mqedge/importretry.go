package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

// adviseImportAgain prints the import that adds the delivery check, once the operator has corrected what prevents it. Unlike init, an
// import can be repeated, because it writes to standard output. Given is the login of this run, and retry is that of the next one.
func adviseImportAgain(say survey.SayFunc, given, retry survey.Login) {
	arguments := slices.Clone(os.Args[1:])
	if given.IsAnonymous() {
		endOfFlags := slices.Index(arguments, "--")
		if endOfFlags < 0 {
			endOfFlags = len(arguments)
		}
		arguments = slices.Insert(arguments, endOfFlags, retry.Flags()...)
	}
	line := shellWords(arguments)

	const first = "To get the delivery check, correct what is described above. Then "
	switch file := redirectionTarget(os.Stdout); {
	case configs.InImage(): // The options of docker run are not known here.
		say(first+"run the container again with these arguments, and mount each file that they name:\n  %s", line)
	case file == "":
		say(first+"import again:\n  mqedge %s", line)
	default:
		say(first+"import again, which replaces this result:\n  mqedge %s %s", line, replaceIfWritten(file))
	}
}

// replaceIfWritten returns the end of a shell command that replaces the operator's file with the command's output. Output is the file to
// which this run writes.
//
// The shell empties the target of > at once, so an import that fails, as for a missing password file, would destroy the earlier result.
// The command therefore writes to a temporary file first. If this run is already such a command, the operator's file is the one without
// the suffix. The suffix is not .new, because init --from refuses to run while a file with that suffix is left over.
//
// The command looks at the output instead of the exit code, because an import that leaves out a listener writes its result and exits with 1.
func replaceIfWritten(output string) string {
	const suffix = ".importing"
	file := strings.TrimSuffix(output, suffix)
	return fmt.Sprintf("> %s; test -s %[1]s && mv %[1]s %s", shellPath(file+suffix), shellPath(file))
}

// redirectionTarget returns the name of the file to which the shell has redirected an output, as in `> mqedge.yaml`. It returns "" for a
// terminal or a pipe, and on systems without /proc. A guessed name could make the operator overwrite another file.
func redirectionTarget(output *os.File) string {
	opened, err := output.Stat()
	if err != nil || !opened.Mode().IsRegular() {
		return ""
	}
	path, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(int(output.Fd())))
	if err != nil {
		return ""
	}
	for _, name := range []string{filepath.Base(path), path} { // The short name is right if the file is in the current directory.
		if named, err := os.Stat(name); err == nil && os.SameFile(opened, named) {
			return name
		}
	}
	return ""
}
