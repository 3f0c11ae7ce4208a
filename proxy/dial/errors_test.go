package dial

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/ports"
)

func TestOnlyErrorsThatTheEndpointMayHaveCausedCountAgainstIt(t *testing.T) {
	type verdict struct {
		outcome balancer.Outcome
		limit   bool
	}
	for want, errs := range map[verdict][]error{
		{balancer.ConnectFailed, false}: {
			syscall.ECONNREFUSED, syscall.EHOSTUNREACH, os.ErrDeadlineExceeded, context.DeadlineExceeded, &HandshakeError{Err: io.EOF}, &net.DNSError{IsNotFound: true},
		},
		{balancer.Broken, false}: {&net.DNSError{IsTimeout: true}, &net.DNSError{Err: "server misbehaving"}},
		{balancer.Broken, true}: {
			syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM, syscall.ENOSPC, ports.ErrNone, ports.ErrFamily,
			context.Canceled, net.ErrClosed,
		},
	} {
		for _, cause := range errs {
			err := &net.OpError{Op: "dial", Net: "tcp", Err: cause}
			if got := (verdict{Outcome(err), IsLimit(err)}); got != want {
				t.Errorf("%v: %+v, want %+v", err, got, want)
			}
		}
	}
}

func TestTheErrorOfANameIsThatOfAnAddressThatCouldBeTried(t *testing.T) {
	refused, noPort, family := error(syscall.ECONNREFUSED), error(syscall.EADDRNOTAVAIL), fmt.Errorf("to ::1: %w", ports.ErrFamily)
	for _, c := range []struct{ before, err, want error }{
		{nil, family, family}, {family, refused, refused}, {refused, family, refused}, {refused, noPort, refused}, {noPort, family, noPort},
	} {
		if got := moreTelling(c.before, c.err); got != c.want {
			t.Errorf("%v, then %v: %v", c.before, c.err, got)
		}
	}
}
