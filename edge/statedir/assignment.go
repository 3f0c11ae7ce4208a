package statedir

import (
	"errors"
	"log/slog"
	"os"
	"reflect"

	"github.com/mqedge/mqedge/internal/diskjob"
)

// Assignment has the state files of one configuration.
type Assignment struct {
	Files
	// ClusterChanged says that Gossip is a default file, and that its members and endpoints may be those of a different cluster.
	ClusterChanged bool

	self     owner
	file     *os.File // The owner file, or nil.
	link     string   // See [Directory.linkPrefix].
	problems []error
	writer   *ownerWriter
}

// Problem returns why state is not kept or was not found, or nil.
func (a *Assignment) Problem() error { return errors.Join(a.problems...) }

// Save writes the owner file. Call it once the configuration is in force, and an upgrade can no longer fail.
func (a *Assignment) Save() {
	if a.file != nil {
		a.writer.write(a)
	}
}

// ownerWriter writes the owner file for all assignments of a process.
type ownerWriter struct {
	log     *slog.Logger
	disk    *diskjob.Runner
	written owner // Only the jobs of disk use it.
}

// write waits only briefly for a stalled disk, because the next reload waits for it. The write then goes on in the background.
func (w *ownerWriter) write(a *Assignment) {
	err := w.disk.Do(func() error {
		if reflect.DeepEqual(w.written, a.self) {
			return nil
		}
		if a.link != "" {
			if f, err := openOwnerFile(a.link, os.O_WRONLY|os.O_CREATE); err == nil { // The link's directory may be read-only.
				_ = writeOwner(f, a.self)
				f.Close()
			}
		}
		if err := writeOwner(a.file, a.self); err != nil {
			return err
		}
		w.written = a.self
		return nil
	})
	// The state files are on the same disk, and their writers report the problem in the status.
	if err != nil && !errors.Is(err, diskjob.ErrStalled) {
		w.log.Warn("cannot record which process uses the state files", "file", a.file.Name(), "error", err)
	}
}
