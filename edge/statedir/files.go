package statedir

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

const (
	// CommandsSuffix follows the name of the configuration file in the name of the file that keeps the commands.
	CommandsSuffix = ".records"
	gossipSuffix   = ".gossip"
	hooksInfix     = ".hooks-"
	ownerSuffix    = ".owner"

	// maxUpstreamBytes leaves enough of the 255 bytes of a file name for the name of the configuration file.
	maxUpstreamBytes = 100
)

// Files are the paths of a process's state files. An empty path means that there is no such file.
type Files struct {
	Commands string            `json:"commands,omitempty"`
	Gossip   string            `json:"gossip,omitempty"`
	Hooks    map[string]string `json:"hooks,omitempty"` // It has an entry for each hook upstream, by name.
}

// Paths returns the paths that are not empty, in a fixed order.
func (f Files) Paths() []string {
	all := append([]string{f.Commands, f.Gossip}, slices.Sorted(maps.Values(f.Hooks))...)
	return slices.DeleteFunc(all, func(path string) bool { return path == "" })
}

// withDefaults returns f with a default for each empty path. The defaults begin with prefix, which is a directory and a name.
func (f Files) withDefaults(prefix string, usesGossip bool) Files {
	f.Commands = cmp.Or(f.Commands, prefix+CommandsSuffix)
	if usesGossip {
		f.Gossip = cmp.Or(f.Gossip, prefix+gossipSuffix)
	}
	f.Hooks = maps.Clone(f.Hooks)
	for upstream, path := range f.Hooks {
		f.Hooks[upstream] = cmp.Or(path, prefix+hooksInfix+fileNameOf(upstream))
	}
	return f
}

// fileNameOf returns a part of a file name that differs for each upstream. An ordinary name, in any script, stays as it is.
func fileNameOf(upstream string) string {
	var escaped strings.Builder
	for _, r := range upstream {
		if r == '/' || r == '%' || unicode.IsControl(r) {
			fmt.Fprintf(&escaped, "%%%02X", r)
		} else {
			escaped.WriteRune(r)
		}
	}
	name := escaped.String()
	if len(name) <= maxUpstreamBytes {
		return name
	}
	sum := sha256.Sum256([]byte(upstream))
	return fmt.Sprintf("%s-%x", strings.ToValidUTF8(name[:maxUpstreamBytes], ""), sum[:6])
}
