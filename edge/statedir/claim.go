package statedir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// claim is the directory and the name that a process uses until it ends.
type claim struct {
	place
	prefix string   // The directory and the name.
	file   *os.File // The locked owner file. It is nil if it cannot be opened, and then the state files cannot be written either.

	previous *entry   // The process whose state this one continues, or nil.
	created  []string // The files that a failed start must remove.
	skipped  error    // Why files that may be this process's own were not used.
}

// claimPlace chooses among the places. It returns nil if none can be written and none has state to read.
func (d *Directory) claimPlace(places []place, self owner) *claim {
	i := slices.IndexFunc(places, func(p place) bool {
		// The writers report a required directory that is unusable, and keep trying.
		return d.o.Required != "" || p.makeWritable()
	})
	known := entriesIn(places)
	if i < 0 { // A disk that has become read-only still has the state.
		i = slices.IndexFunc(places, func(p place) bool {
			return slices.ContainsFunc(known, func(e entry) bool { return filepath.Dir(e.prefix) == p.dir && self.continues(e) })
		})
	}
	if i < 0 {
		return nil
	}
	c := &claim{place: places[i]}
	own := c.takeName(self)
	c.previous = c.previousOf(self, own, known)
	if own == nil && !c.hasFirstName() {
		d.o.Log.Info("the usual state files belong to another mqedge process, so this process gets its own",
			"see", filepath.Join(c.dir, c.name)+ownerSuffix)
	}
	return c
}

func (c *claim) hasFirstName() bool { return filepath.Base(c.prefix) == c.name }

func entriesIn(places []place) (all []entry) {
	for _, p := range places {
		unlock := lockDirectory(p.dir)
		all = append(all, readEntries(p.dir)...)
		unlock()
	}
	return all
}

// takeName locks the owner file that self has had before, and returns its content. Or else it takes the first unused name, and returns nil.
func (c *claim) takeName(self owner) *entry {
	defer lockDirectory(c.dir)()
	entries := readEntries(c.dir)
	if own := bestOf(self, entries, self.continues); own != nil {
		c.prefix = own.prefix
		if c.file, _ = openOwnerFile(c.prefix, os.O_RDWR); c.file != nil {
			hold(c.file)
		}
		return own
	}
	for n := 1; ; n++ {
		c.prefix = filepath.Join(c.dir, c.name)
		if n > 1 {
			c.prefix += fmt.Sprintf(".%d", n)
		}
		hasOwner := slices.ContainsFunc(entries, func(e entry) bool { return e.prefix == c.prefix })
		if !hasOwner && c.tryName() {
			return nil
		}
	}
}

// tryName locks the owner file of c.prefix, and reports whether the name is free. A process that is starting has not written its file yet.
func (c *claim) tryName() bool {
	_, err := os.Lstat(c.prefix + ownerSuffix)
	isNew := err != nil
	f, err := openOwnerFile(c.prefix, os.O_RDWR|os.O_CREATE)
	switch {
	case err != nil && isNew: // For example, the disk is full. No other name would be better.
		return true
	case err != nil:
		if errors.Is(err, fs.ErrPermission) {
			c.skipped = err
		}
		return false
	case isLocked(f):
		f.Close()
		return false
	}
	hold(f)
	c.file = f
	if isNew {
		c.created = append(c.created, f.Name())
	}
	return true
}

// bestOf returns the matching entry that is most like self, and the latest among equals. It returns nil if none matches.
func bestOf(self owner, entries []entry, matches func(entry) bool) *entry {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return !matches(e) })
	if len(entries) == 0 {
		return nil
	}
	return new(slices.MaxFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(self.likeness(a.owner), self.likeness(b.owner)), a.written.Compare(b.written))
	}))
}

// previousOf returns the process whose state self continues, or nil. own is the owner file that self has taken over, or nil.
func (c *claim) previousOf(self owner, own *entry, known []entry) *entry {
	// A rolling update starts a container, which has a new host name, before it stops the container that has the current state.
	replaced := bestOf(self, known, func(e entry) bool {
		return e.running && e.Host != self.Host && self.hasConfigFileOf(e.owner) && self.hasAddressesOf(e.owner)
	})
	if ranHereBefore := own != nil && own.Host == self.Host; replaced != nil && !ranHereBefore {
		return replaced
	}
	ranElsewhere := func(e entry) bool {
		return filepath.Dir(e.prefix) != c.dir && self.hasConfigFileOf(e.owner) && self.continues(e)
	}
	if own != nil {
		ranElsewhereSince := func(e entry) bool { return ranElsewhere(e) && e.written.After(own.written) }
		return cmp.Or(bestOf(self, known, ranElsewhereSince), own)
	}
	// These may also be a different process, such as one with other environment variables. So self gets a copy, and not their files.
	allAddressesChanged := func(e entry) bool { return !e.running && self.hasConfigFileOf(e.owner) }
	renamed := func(e entry) bool {
		sameAddresses := len(self.Listeners) > 0 && self.hasAddressesOf(e.owner)
		return !e.running && filepath.Dir(e.prefix) == c.dir && sameAddresses && !exists(e.ConfigFile)
	}
	return cmp.Or(bestOf(self, known, ranElsewhere), bestOf(self, known, allAddressesChanged), bestOf(self, known, renamed))
}
