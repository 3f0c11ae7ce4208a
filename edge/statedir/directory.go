package statedir

import (
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/mqedge/mqedge/internal/diskjob"
)

// diskTimeout is how long a stalled disk may delay a reload.
const diskTimeout = time.Second

// Options are what does not change while the process runs.
type Options struct {
	ConfigFile string // If it is empty, there are no default files.
	Required   string // The absolute path of the directory that the operator or systemd has chosen, or "".
	Image      string // The container image's directory, or "".
	Upgraded   bool   // The process gets its state from a previous process, and not from the files.
	Log        *slog.Logger
}

// Settings describe a configuration.
type Settings struct {
	Explicit Files // The files that it names. Hooks has "" for each hook upstream without a file.
	// Listeners are the sorted addresses at which the process serves, and Admin is its admin address. They omit port 0.
	Listeners []string
	Admin     string
	// Cluster changes whenever the process may have been moved to a different gossip cluster. It is "" without gossip.
	Cluster        string
	AcceptsDevices bool
	WorthKeeping   bool // It is a problem if there is no directory.
}

// Directory is the state directory of a process. Calls of its methods must not overlap.
type Directory struct {
	o       Options
	self    owner
	claim   *claim // It is nil until a directory has been found.
	writer  *ownerWriter
	lookups *diskjob.Runner // It reads the owner files of other processes.
}

// New returns a directory that has not been chosen yet.
func New(o Options) *Directory {
	if o.ConfigFile != "" {
		o.ConfigFile, _ = filepath.Abs(o.ConfigFile) // Without a working directory, the file cannot be read either.
	}
	host, _ := os.Hostname() // The name only helps to tell containers apart.
	self := owner{ID: rand.Text(), ConfigFile: o.ConfigFile, Host: host, Network: currentNetwork(host)}
	writer := &ownerWriter{log: o.Log, disk: diskjob.NewRunner(diskTimeout)}
	return &Directory{o: o, self: self, writer: writer, lookups: diskjob.NewRunner(diskTimeout)}
}

// ID returns what the next process of an upgrade passes to [Directory.Inherit].
func (d *Directory) ID() string { return d.self.ID }

// Inherit makes this process use the files of the previous process, whatever has changed in the configuration.
func (d *Directory) Inherit(id string) { d.self.ID = id }

// Assign returns the files for a configuration. current is the assignment in force, or nil at the start.
//
// The first call chooses the directory and the name. A later call does so only if no directory has been writable so far. Assign changes no
// file that a running process uses, because the start may still fail.
func (d *Directory) Assign(s Settings, current *Assignment) *Assignment {
	a := &Assignment{Files: s.Explicit, writer: d.writer}
	if d.o.ConfigFile == "" {
		return a
	}
	d.self.Target, d.self.Listeners, d.self.Admin, d.self.Cluster = resolved(d.o.ConfigFile), s.Listeners, s.Admin, s.Cluster
	var places []place
	if d.claim == nil {
		places = d.places(s.Explicit)
		d.claim = d.claimPlace(places, d.self)
	}
	if d.claim == nil {
		if s.WorthKeeping {
			a.problems = append(a.problems, noDirectory(places))
		}
		return a
	}
	a.Files, a.file = s.Explicit.withDefaults(d.claim.prefix, s.Cluster != ""), d.claim.file
	if current == nil && !d.o.Upgraded {
		d.carryOver(s, a.Files, places)
	}
	a.self = d.self
	a.self.Files = a.Files
	a.link = d.linkPrefix()
	if s.Explicit.Gossip == "" {
		a.ClusterChanged = d.clusterChanged(current)
	}
	a.problems = d.problems(a.Files, current)
	return a
}

func (d *Directory) clusterChanged(current *Assignment) bool {
	if current != nil {
		return current.self.Cluster != d.self.Cluster
	}
	return d.claim.previous != nil && d.claim.previous.Cluster != d.self.Cluster
}

// linkPrefix returns where a copy of the owner file belongs, or "". If the files are beside the target of a symbolic link, that copy leads
// to them after the link has been pointed at a different directory.
func (d *Directory) linkPrefix() string {
	linkDir, isBesideTarget := resolved(filepath.Dir(d.o.ConfigFile)), d.claim.dir == filepath.Dir(d.self.Target)
	if !isBesideTarget || linkDir == d.claim.dir || isPublic(linkDir) {
		return ""
	}
	return filepath.Join(linkDir, filepath.Base(d.o.ConfigFile)+".link")
}

// Abandon is Close for a start that has failed. It removes the files that the start has created.
func (d *Directory) Abandon() {
	if d.claim != nil {
		for _, path := range d.claim.created {
			os.Remove(path) // A file that remains does no harm.
		}
	}
	d.Close()
}

// Close frees the name for the next process. Call it when no state file will be written any more.
func (d *Directory) Close() {
	if d.claim != nil && d.claim.file != nil {
		d.claim.file.Close()
	}
}
