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

// startedEdge is an edge that has loaded its configuration and opened its sockets.
type startedEdge struct {
	edge        *edge.Edge
	predecessor *upgrade.Predecessor // It is nil unless the edge takes over from another process.
	pending     []os.Signal          // Signals that arrived during the start, to be handled afterwards.
}

// startUnlessInterrupted returns errStartInterrupted on SIGTERM or SIGINT. A start may have to wait for another process for any length of time.
func startUnlessInterrupted(o edge.Options, signals <-chan os.Signal) (startedEdge, error) {
	var s startedEdge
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
				return startedEdge{}, errStartInterrupted
			}
			// SIGUSR2 belongs to the serving container. If this waiting one kept it, it would start another upgrade once it serves.
			misdirected := o.InContainer && sig == syscall.SIGUSR2
			if !misdirected && !slices.Contains(pending, sig) {
				pending = append(pending, sig)
			}
		}
	}
}

// start starts the edge. A container is upgraded by starting a second one, so if another container already serves, start waits for its
// handover. It reads the configuration again afterwards, because days may have passed.
func start(o edge.Options) (startedEdge, error) {
	for {
		e := edge.New(o)
		err := e.Start()
		if err == nil {
			return startedEdge{edge: e, predecessor: o.Predecessor}, nil
		}
		waiter, mustWait := errors.AsType[*edge.MustWaitError](err)
		if !mustWait {
			o.Predecessor.Fail(err)
			return startedEdge{}, err
		}
		debug.FreeOSMemory() // Release the files that this attempt has loaded, because the next attempt loads them again.
		if o.Predecessor, err = waiter.Wait(exitAbandoned); err != nil {
			return startedEdge{}, err
		}
	}
}

// exitAbandoned ends this process when the previous container gives up the upgrade. Outside containers, the previous process kills its
// successor instead, but it cannot kill a process in another container.
func exitAbandoned() { os.Exit(startFailure(errAbandoned).code) }
