package reach

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestARemedyNamesThePossibleCausesOfAFailure(t *testing.T) {
	for err, want := range map[error]string{
		closedEarly(io.EOF): "max_connections",
		&net.OpError{Op: "dial", Err: syscall.ECONNRESET}:          "max_connections",
		&net.OpError{Op: "write", Err: syscall.EPIPE}:              "max_connections",
		fmt.Errorf("%w: %w", errNoUpgrade, io.EOF):                 "WebSocket port",
		fmt.Errorf("%w: %w", errNoUpgrade, os.ErrDeadlineExceeded): "network",
	} {
		if got := remedyFor(err); !strings.Contains(got, want) {
			t.Errorf("remedy for %v = %q, want one with %q", err, got, want)
		}
	}
}
