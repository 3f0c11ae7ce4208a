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

const maxChallengeFileSize = 1 << 20 // in bytes

// lock takes the state directory's lock, which a process needs to order a certificate. ok is false if the lock is already taken. The kernel
// releases it if the process dies.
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

// writeAtomically writes a file that only its owner can read.
func writeAtomically(file string, data []byte) error {
	if err := atomicfile.Write(file, data); err != nil {
		return unwritable(filepath.Dir(file), err)
	}
	return nil
}

// watchChallengeFile keeps loading the pending ACME challenges until ctx ends. Edges (mqedge instances) may share a state directory.
// One of them orders the certificate and writes the file, but the CA's validation request may reach any of them.
func (c *Certificate) watchChallengeFile(ctx context.Context) {
	file := c.options.path(".answers")
	defer c.answers.set(fileSource(file), nil) // Withdraw the file's challenges.
	load := func() error {
		challenges, err := readChallenges(file)
		if err != nil {
			return err
		}
		return c.answers.set(fileSource(file), challenges)
	}
	watcher := watch.New(file)
	_ = watcher.Refresh(load) // watcher.Run retries and reports a failure.
	watcher.Run(ctx, watch.Options{Load: load, Atomic: true, Report: func(err error) {
		c.log.Warn("cannot answer an ACME challenge", "certificate", c.id, "error", err)
	}})
}

// readChallenges returns the challenges in a file. It returns an error only if reading again may help. A missing or invalid file counts as
// empty, because the order will then fail, which is reported and retried.
func readChallenges(file string) (challenges []Challenge, err error) {
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && info.Size() <= maxChallengeFileSize {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if json.Unmarshal(data, &challenges) != nil {
			challenges = nil
		}
	}
	return challenges, nil
}
