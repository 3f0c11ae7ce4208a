package accesslog

import (
	"errors"
	"fmt"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/diskjob"
)

var errNotOpen = errors.New("the file is not open yet")

// notOpen stands in for the file until it has been opened. The writer treats it like a full disk, and keeps its lines.
type notOpen struct{}

func (notOpen) Write([]byte) (int, error) { return 0, errNotOpen }
func (notOpen) Close() error              { return nil }

// Reopen opens the path again, after a rotation has moved the file. Earlier lines go to the old file, later ones to
// the new one. It does not wait for the writer. On error the old file stays in use.
//
// If the disk stalls, Reopen returns an error after a few seconds, or at once if the stall is already known. The file is then reopened
// when the disk responds.
func (l *Log) Reopen() error {
	if l == nil || !l.canReopen {
		return nil
	}
	switch err := l.opener.Do(l.openNext); {
	case errors.Is(err, diskjob.ErrStalled):
		return fmt.Errorf("cannot reopen the access log %s: %w; mqedge will reopen it when the disk responds", l.path, err)
	case err != nil:
		return fmt.Errorf("cannot reopen the access log: %w; lines still go to the previously opened file", err)
	}
	return nil
}

// ReopenIfOnDisk is like [Log.Reopen], but leaves a pipe or a device open. Nobody rotates those, and a pipe cannot be opened while its
// reader restarts.
func (l *Log) ReopenIfOnDisk() error {
	if l == nil || !l.onDisk.Load() {
		return nil
	}
	return l.Reopen()
}

// openNext opens the path, and passes the file to the writer. It waits for the disk.
func (l *Log) openNext() error {
	f, err := openLogFile(l.path)
	if l.openErr.Set(err) != nil {
		return err
	}
	l.onDisk.Store(l.canReopen && f.regular)

	l.mu.Lock()
	superseded := l.nextOut
	switch {
	case l.closed:
		superseded = f
	case l.out == notOpen{}:
		l.out = f
	default:
		l.nextOut, l.oldFileBytes = f, len(l.waiting)
		beat.Wake(l.reopenOrFlush)
	}
	l.mu.Unlock()
	if superseded != nil {
		_ = superseded.Close() // Nothing was written to it.
	}
	return nil
}
