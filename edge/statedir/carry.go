package statedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/atomicfile"
)

// The files that `mqedge init` and the examples of commit 021041bf name. Their keys may be removed before this version has ever run.
const (
	formerGossip   = "gossip.json"
	formerHooks    = "exhook.json"
	manualCommands = "mqedge.records" // The manual's state_file.
	// FormerCommands has the commands of a process whose gossip.state_file is formerGossip.
	FormerCommands = formerGossip + CommandsSuffix
)

// carryOver copies the state to the files that this process will read, if it has been kept elsewhere so far. The originals stay, because
// a previous version, or a different process, may need them.
func (d *Directory) carryOver(s Settings, to Files, places []place) {
	var from Files
	previous := d.claim.previous
	if previous != nil {
		from = previous.Files
		d.self.Copied = previous.Copied
		if previous.Cluster != s.Cluster {
			from.Gossip = ""
		}
	} else if d.claim.hasFirstName() {
		from = formerFiles(s, to, places)
	}
	carry := func(source, target, explicit string) {
		// The operator may have put a backup at an explicit path.
		mayReplace := previous != nil && explicit == ""
		if d.copyFile(source, target, mayReplace) && previous == nil {
			d.self.Copied = append(d.self.Copied, source)
		}
	}
	carry(from.Commands, to.Commands, s.Explicit.Commands)
	carry(from.Gossip, to.Gossip, s.Explicit.Gossip)
	for upstream, target := range to.Hooks {
		carry(from.Hooks[upstream], target, s.Explicit.Hooks[upstream])
	}
}

// formerFiles finds the files that commit 021041bf, which writes no owner file, has left for a configuration without their keys.
func formerFiles(s Settings, own Files, places []place) (found Files) {
	taken := own.Paths()
	for _, e := range entriesIn(places) {
		taken = slices.Concat(taken, e.Files.Paths(), e.Copied)
	}
	for i, path := range taken {
		taken[i] = resolved(path)
	}
	find := func(names ...string) string {
		for _, name := range names {
			for _, p := range places {
				if path := filepath.Join(p.dir, name); exists(path) && !slices.Contains(taken, resolved(path)) {
					return path
				}
			}
		}
		return ""
	}
	name := places[0].name
	commands := []string{name + CommandsSuffix}
	if s.AcceptsDevices {
		commands = append(commands, manualCommands)
	}
	if s.Explicit.Gossip != "" {
		commands = append(commands, filepath.Base(s.Explicit.Gossip)+CommandsSuffix)
	} else if s.Cluster != "" && s.AcceptsDevices { // An agent may be in the same directory, but init gives it no such files.
		commands, found.Gossip = append(commands, FormerCommands), find(formerGossip)
	}
	found.Commands = find(commands...)
	role := strings.TrimSuffix(name, filepath.Ext(name)) // For agent.yaml, init writes agent-exhook.json.
	found.Hooks = make(map[string]string)
	for upstream, explicit := range s.Explicit.Hooks {
		switch {
		case explicit != "":
		case len(s.Explicit.Hooks) == 1:
			found.Hooks[upstream] = find(role+"-"+formerHooks, formerHooks)
		default: // The example with several hook upstreams names each file after its upstream.
			found.Hooks[upstream] = find(fileNameOf(upstream) + ".json")
		}
	}
	return found
}

// copyFile copies source if target is missing, or else if mayReplace is set and source is newer. It reports whether it did.
func (d *Directory) copyFile(source, target string, mayReplace bool) bool {
	from, err := os.Stat(source)
	if source == target || target == "" || errors.Is(err, fs.ErrNotExist) {
		return false
	}
	to, targetErr := os.Stat(target)
	isMissing := targetErr != nil
	if err == nil {
		isOutdated := isMissing || mayReplace && from.ModTime().After(to.ModTime())
		if !isOutdated || !from.Mode().IsRegular() {
			return false
		}
	}
	data, err := os.ReadFile(source)
	if err == nil {
		err = atomicfile.Write(target, data)
	}
	if err != nil {
		d.claim.skipped = &fs.PathError{Op: "copy " + source + " to", Path: target, Err: err}
		return false
	}
	if isMissing {
		d.claim.created = append(d.claim.created, target)
	}
	d.o.Log.Info("state file copied from its previous path", "from", source, "to", target)
	return true
}
