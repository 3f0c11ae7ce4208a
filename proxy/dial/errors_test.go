package dial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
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
		{balancer.ConnectFailed, true}: {errNoAddress, ports.ErrFamily},
		{balancer.Broken, false}:       {&net.DNSError{IsTimeout: true}, &net.DNSError{Err: "server misbehaving"}},
		{balancer.Broken, true}: {
			syscall.EMFILE, syscall.ENFILE, syscall.EADDRNOTAVAIL, syscall.ENOBUFS, syscall.ENOMEM, syscall.ENOSPC, ports.ErrNone,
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
		{family, noPort, noPort},
	} {
		if got := moreUseful(c.before, c.err); got != c.want {
			t.Errorf("%v, then %v: %v", c.before, c.err, got)
		}
	}
}

func TestOnAKernelWithoutIPv6AnIPv6EndpointIsDown(t *testing.T) {
	err := explain(os.NewSyscallError("socket", syscall.EAFNOSUPPORT), netip.MustParseAddrPort("[::1]:1883"))
	if !errors.Is(err, balancer.ErrNoRoute) || Outcome(err) != balancer.ConnectFailed {
		t.Errorf("%v, with the outcome %v", err, Outcome(err))
	}
}
