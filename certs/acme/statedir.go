package acme

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/mqedge/mqedge/internal/atomicfile"
	"github.com/mqedge/mqedge/internal/fileerror"
	"github.com/mqedge/mqedge/internal/watch"
)

const maxAnswers = 1 << 20 // bytes of a file

// lock makes this process the only one that orders certificates in the state directory. The kernel releases it if the process dies. ok is false
// while another one has it.
func lock(dir string) (release func(), ok bool, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, false, unwritable(dir, err)
	}
	file, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, false, unwritable(dir, err)
	}
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		file.Close()
		return nil, false, nil
	case err != nil:
		file.Close()
		return nil, false, fmt.Errorf("cannot lock %s: %w: its file system must support locks", file.Name(), err)
	}
	return func() { file.Close() }, true, nil
}

func unwritable(dir string, err error) error {
	return fmt.Errorf("cannot write to the state directory %s: %w: give mqedge's user write permission, or set state_dir", dir, fileerror.Cause(err))
}

// replace writes a file that only its owner can read, atomically.
func replace(file string, data []byte) error {
	if err := atomicfile.Write(file, data); err != nil {
		return unwritable(filepath.Dir(file), err)
	}
	return nil
}

// followAnswers uses the answers that any edge with the same state directory has written to a file, until ctx ends.
func (c *Certificate) followAnswers(ctx context.Context) {
	file := c.options.path(".answers")
	defer c.answers.set("file "+file, nil)
	load := func() error {
		challenges, err := readAnswers(file)
		if err != nil {
			return err
		}
		return c.answers.set("file "+file, challenges)
	}
	watcher := watch.New(file)
	_ = watcher.Refresh(load) // Run repeats and reports a failure.
	watcher.Run(ctx, watch.Options{Load: load, Atomic: true, Report: func(err error) {
		c.log.Warn("cannot answer an ACME challenge", "certificate", c.id, "error", err)
	}})
}

// readAnswers returns nothing if the file is missing or invalid: the order that the answers are for then fails, and is reported and repeated.
// An error means that reading again may succeed.
func readAnswers(file string) (challenges []Challenge, err error) {
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && info.Size() <= maxAnswers {
		data, err := os.ReadFile(file)
		if err != nil || json.Unmarshal(data, &challenges) != nil {
			return nil, err
		}
	}
	return challenges, nil
}
