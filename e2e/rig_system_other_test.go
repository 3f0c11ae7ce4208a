//go:build !linux

package e2e

import (
	"errors"
	"os"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// TestMain runs only this test on other systems than Linux, so that the summary of `make test` says what is missing.
func TestEndToEndTestsNeedLinux(t *testing.T) {
	testneed.Linux(t, "the whole end-to-end suite") // It uses /proc and all of 127.0.0.0/8.
}

func adoptOrphans() error { return errors.ErrUnsupported }

func enterNetwork(*os.File) error { return errors.ErrUnsupported }

func openTUN(string) (*os.File, error) { return nil, errors.ErrUnsupported }
