package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/fitness"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/numtext"
)

// settleTime is how long a decision waits for an edge or a check that has just started. The delivery check needs four seconds.
const settleTime = 6 * time.Second

var errInterrupted = errors.New("interrupted")

// fitnessWatch requests what the edges know about one target. Its errors have the exit codes of drain.
type fitnessWatch func(context.Context) (maintenance.Fitness, error)

// fitnessRule says what is wrong in a report that all edges have contributed to.
type fitnessRule func(maintenance.Fitness) fitness.Findings

func watchFitness(c *admin.Client, t intent.Target, local bool) fitnessWatch {
	return func(ctx context.Context) (maintenance.Fitness, error) { return c.Fitness(ctx, t, local) }
}

// complete returns a report of all edges. After an error, lasting says whether it is pointless to ask again.
func (w fitnessWatch) complete(ctx context.Context) (f maintenance.Fitness, lasting bool, err error) {
	f, err = w(ctx)
	switch {
	case ctx.Err() != nil:
		return f, true, errInterrupted
	case errors.Is(err, admin.ErrUnknownPath):
		return f, true, &failure{exitUnreported, errors.New("this edge is too old to report its checks, so upgrade it first")}
	case err != nil:
		return f, false, err
	}
	if missing, lasting := fitness.Unreported(f); len(missing) > 0 {
		return f, lasting, &failure{exitUnreported, errors.New(missing.String())}
	}
	return f, false, nil
}

// current returns a report of all edges for a decision that is due now.
func (w fitnessWatch) current(ctx context.Context) (maintenance.Fitness, error) {
	for began := time.Now(); ; {
		f, lasting, err := w.complete(ctx)
		awaitsEdge := exitCodeOf(err) == exitUnreported && !lasting
		awaitsCheck := err == nil && fitness.IsPending(f)
		isSettled := !awaitsEdge && !awaitsCheck
		if isSettled || time.Since(began) >= settleTime {
			return f, err
		}
		if !beat.Sleep(ctx, waitInterval) {
			return f, errInterrupted
		}
	}
}

// check returns an error unless all edges have reported, and a rule finds nothing. The exit code of a finding is that of a timeout.
func (w fitnessWatch) check(ctx context.Context, rule fitnessRule) (lasting bool, err error) {
	f, lasting, err := w.complete(ctx)
	if err != nil {
		return lasting, err
	}
	if found := rule(f); len(found) > 0 {
		return false, &failure{exitTimeout, errors.New(found.String())}
	}
	return false, nil
}

// until waits until a rule finds nothing, and shows the progress on errs. That takes two reports in a row, because an edge needs a moment
// to notice that a server has just stopped.
//
// An edge may be rebooted together with its node, so it can be silent for the whole timeout. Without one, it gets as long as in a drain.
func (w fitnessWatch) until(ctx context.Context, rule fitnessRule, timeout time.Duration, errs io.Writer) error {
	line := newStatusLine(errs, true)
	defer line.show("")
	began, reported := time.Now(), time.Now()
	interrupted := errInterrupted // It repeats the status line, which is erased.
	for passedBefore := false; ; {
		lasting, err := w.check(ctx, rule)
		if allReported := err == nil || exitCodeOf(err) == exitTimeout; allReported {
			reported = time.Now()
		}
		switch {
		case err == nil && passedBefore:
			return nil
		case err == nil:
		case ctx.Err() != nil:
			return interrupted
		case lasting, timeout == 0 && time.Since(reported) > waitSilence:
			return err
		case timeout > 0 && time.Since(began) >= timeout:
			return &failure{exitCodeOf(err), fmt.Errorf("timed out after %s: %w", numtext.Duration(timeout), err)}
		default:
			line.show(err.Error())
			interrupted = fmt.Errorf("%w while waiting: %s", errInterrupted, err.Error())
		}
		passedBefore = err == nil
		if !beat.Sleep(ctx, waitInterval) {
			return interrupted
		}
	}
}
