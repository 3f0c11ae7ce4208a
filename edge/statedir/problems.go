package statedir

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/problem"
)

const subject = "edge state directory"

func noDirectory(places []place) problem.Problem {
	message := "no state directory is writable, so a restart will forget drains, blocks, hooks and gossip's endpoints"
	var dirs []string
	for _, p := range places {
		dirs = append(dirs, p.dir)
	}
	if len(dirs) > 0 {
		message += "; tried " + strings.Join(dirs, ", ")
	}
	return problem.New(problem.StateNotSaved, subject, message).
		WithRemedy("make one of them writable and reload, or set STATE_DIRECTORY and restart; " +
			"in a container, mount a volume at /var/lib/mqedge")
}

// problems returns the state that the start could not use, and the explicit files that a different process writes too.
func (d *Directory) problems(own Files, current *Assignment) (all []error) {
	if err := d.claim.skipped; err != nil && current == nil {
		const effect = "saved state could not be used, so drains, blocks and hooks may be missing"
		all = append(all, problem.Caused(problem.FileUnusable, subject, effect, err).
			WithRemedy("repeat the commands that are missing, and reload; always run mqedge as the same user"))
	}
	dir, prefix, self := d.claim.dir, d.claim.prefix, d.self // The job may outlive this call.
	isSelf := func(e entry) bool { return e.prefix == prefix || self.excludes(e.owner) }
	var shared []error
	err := d.lookups.Do(func() error {
		shared = sharedFiles(own, entriesIn([]place{{dir: dir}}), isSelf)
		return nil
	})
	if err == nil {
		all = append(all, shared...)
	}
	return all
}

func sharedFiles(own Files, entries []entry, isSelf func(entry) bool) (all []error) {
	for _, e := range entries {
		for _, path := range own.Paths() {
			if e.running && !isSelf(e) && slices.Contains(e.Files.Paths(), path) {
				message := fmt.Sprintf("the state file %s is also written by another mqedge process, which runs %s on %s",
					path, e.ConfigFile, e.Host)
				all = append(all, problem.New(problem.StateNotSaved, "edge state file "+path, message).
					WithRemedy("remove the state_file key, so that each process gets its own file, and reload both"))
			}
		}
	}
	return all
}
