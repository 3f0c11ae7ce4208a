package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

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
		// The shell empties the target of > at once, so an import that fails, as for a missing password file, would destroy this result.
		say(first+"import again, which replaces this result:\n  mqedge %s > %s && mv %[2]s %s", line, shellPath(file+".new"), shellPath(file))
	}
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
