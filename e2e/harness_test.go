package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestLongAWrittenProgramStartsWhileOtherTestsFork(t *testing.T) {
	t.Parallel()
	script := []byte("#!/bin/sh\nexit\n" + strings.Repeat("#", 256<<10))
	var writers sync.WaitGroup
	for range 8 {
		file := filepath.Join(t.TempDir(), "program")
		writers.Go(func() {
			for range 25 {
				writeProgram(t, file, script)
				if err := exec.Command(file).Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
}

// fatalRecorder is a test whose fatal error ends only the calling goroutine.
type fatalRecorder struct {
	testing.TB
	message string
}

func (f *fatalRecorder) Fatal(args ...any) {
	f.message = fmt.Sprint(args...)
	runtime.Goexit()
}

// The cleanups of launch run at the end of this test, and fail it if they wait for the process.
func TestCleanupsDoNotWaitForAProgramThatDidNotStart(t *testing.T) {
	t.Parallel()
	failing := &fatalRecorder{TB: t}
	l := newUpgradable(failing, "")
	writeProgram(t, l.binary, []byte("no program"))
	finishes(t, "the start", l.launch)
	if !strings.Contains(failing.message, "exec format error") {
		t.Errorf("the start failed with %q", failing.message)
	}
}
