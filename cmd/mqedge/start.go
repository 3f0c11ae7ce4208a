package main

import (
	"errors"
	"os"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/mqedge/mqedge/edge"
	"github.com/mqedge/mqedge/edge/upgrade"
)

var (
	errStartInterrupted = errors.New("a signal arrived before the edge served")
	errAbandoned        = errors.New("the previous container has given up the upgrade, and continues to serve: see its log")
)

// started is an edge that has opened everything.
type started struct {
	edge        *edge.Edge
	predecessor *upgrade.Predecessor // It is nil unless the edge takes over from another process.
	pending     []os.Signal          // These arrived during the start.
}

// startUnlessInterrupted returns errStartInterrupted on SIGTERM or SIGINT. A start may have to wait for another process for any length of time.
func startUnlessInterrupted(o edge.Options, signals <-chan os.Signal) (started, error) {
	var s started
	result := make(chan error, 1)
	go func() {
		var err error
		s, err = start(o)
		result <- err
	}()
	var pending []os.Signal
	for {
		select {
		case err := <-result:
			s.pending = pending
			return s, err
		case sig := <-signals:
			if sig == syscall.SIGTERM || sig == syscall.SIGINT {
				return started{}, errStartInterrupted
			}
			handsBack := o.InContainer && sig == syscall.SIGUSR2 // It was sent to the waiting container instead of the serving one.
			if !handsBack && !slices.Contains(pending, sig) {
				pending = append(pending, sig)
			}
		}
	}
}

// start waits while another container serves. It reads the configuration again afterwards, because days may have passed.
func start(o edge.Options) (started, error) {
	for {
		e := edge.New(o)
		err := e.Start()
		if err == nil {
			return started{edge: e, predecessor: o.Predecessor}, nil
		}
		other, mustWait := errors.AsType[*edge.MustWaitError](err)
		if !mustWait {
			o.Predecessor.Fail(err)
			return started{}, err
		}
		debug.FreeOSMemory() // The files of the configuration must not be in memory twice.
		if o.Predecessor, err = other.Wait(exitAbandoned); err != nil {
			return started{}, err
		}
	}
}

// exitAbandoned takes the place of the SIGKILL that a child would get.
func exitAbandoned() { os.Exit(startFailure(errAbandoned).code) }
