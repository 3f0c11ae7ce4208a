// Package shellword quotes the arguments of the commands that mqedge suggests, so that an operator can paste a command into a shell even if
// a path in it contains a space.
package shellword

import (
	"regexp"
	"strings"
)

var plain = regexp.MustCompile(`^[\w.,:@/-]+$`)

// Quote quotes an argument that a shell would change, such as a path with a space or an IPv6 address in brackets.
func Quote(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Path is [Quote] for the name of a file. Quotes only protect a name from the shell, and the program would still read a leading dash as the
// start of an option. So such a name gets the prefix "./".
func Path(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return Quote(name)
}
