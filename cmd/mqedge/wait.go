package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
)

const (
	waitInterval = 500 * time.Millisecond // Between two requests.
	// waitSilence is how long mqedge may fail to respond while a command waits. An upgrade takes less.
	waitSilence = 30 * time.Second
)

// wait is the flag --wait with its limits.
type wait struct {
	on         bool
	timeout    time.Duration // Zero means no limit.
	returnTime time.Duration // How long moved clients may take to come back.
	maxAbsent  percentage    // The share of the clients that may still be absent after returnTime.
	logs       bool          // The progress is also shown without a terminal.

	missing maintenance.Gains   // The clients that reconnect for lack of a key.
	latest  maintenance.Summary // What the wait has seen last.
	clients int                 // How many clients the drained endpoints had, as far as the wait has seen.
	overdue absence             // The clients that were still absent after returnTime. It is zero unless the wait has ended for that reason.
}

// until polls the progress of a drain until the wait has a result, and writes what is known to out. It shows the progress on errs.
func (w *wait) until(ctx context.Context, progress func(context.Context) (maintenance.Progress, error), out, errs io.Writer) error {
	line := newStatusLine(errs, w.logs)
	defer line.show("")
	var timeout <-chan time.Time
	if w.timeout > 0 {
		timeout = time.After(w.timeout)
	}
	judge := maintenance.Wait{ReturnTime: w.returnTime}
	timeoutCode := exitTimeout
	var explained maintenance.Remedy
	for responded := time.Now(); ; {
		var waitingFor string
		switch p, err := progress(ctx); {
		case err == nil:
			responded, p = time.Now(), judge.Complete(p)
			s := p.Sum()
			w.latest = s
			w.clients = max(w.clients, s.Connections, s.Departed(), s.Absent)
			if s.Remedy != explained { // The status line would cut off the commands, and a script's log would lack them.
				explained = s.Remedy
				line.show("")
				fmt.Fprint(errs, terminal.Pause(s))
			}
			if result := judge.Judge(p, responded); result != maintenance.Waiting {
				line.show("")
				return w.conclude(result, p, out)
			}
			if waitingFor = terminal.WaitingFor(s); s.Lost > 0 {
				timeoutCode = exitNotBack // More time would not help.
			}
		case errors.Is(err, admin.ErrUnknownPath):
			return &failure{exitUnreported, errors.New("this edge is too old to report; the drain continues")}
		case ctx.Err() != nil || time.Since(responded) > waitSilence:
			return err
		default:
			waitingFor = err.Error()
		}
		line.show(waitingFor)
		select {
		case <-ctx.Done():
			return errors.New("interrupted; the drain continues")
		case <-timeout:
			return &failure{timeoutCode, fmt.Errorf("not finished after %s: %s; the drain continues", numtext.Duration(w.timeout), waitingFor)}
		case <-time.After(waitInterval):
		}
	}
}

// conclude writes the result of a wait, and returns an error with the exit code unless the drain is finished.
func (w *wait) conclude(result maintenance.WaitResult, p maintenance.Progress, out io.Writer) error {
	if result == maintenance.Ended {
		return errors.New("the drain was ended by another command, or by a restart")
	}
	s := p.Sum()
	if s.Connections > 0 {
		return &failure{exitNotBack, fmt.Errorf("do not stop the node: %s", terminal.WaitingFor(s))}
	}
	_, err := io.WriteString(out, terminal.Drained(p, w.missing))
	switch result {
	case maintenance.Done:
		return err
	case maintenance.NotBack:
		w.overdue = absence{absent: s.Absent, clients: w.clients, limit: w.maxAbsent}
		if !w.overdue.isTolerable() {
			// A repeated command can count fewer clients than this one, because it does not see the clients that have left by themselves.
			repeated := absence{absent: s.Absent, clients: max(s.Departed(), s.Absent)}
			return &failure{exitNotBack, w.overdue.err(repeated.sufficientPercent())}
		}
		fmt.Fprint(out, w.overdue.note())
		return err
	case maintenance.Lost:
		return &failure{exitNotBack, fmt.Errorf("%s; check that all nodes, including the drained one, are in the cluster; "+
			"--wait fails until the node is enabled again, whatever --return-timeout says", terminal.Lost(s))}
	default:
		return &failure{exitUnreported, fmt.Errorf("the drain cannot be confirmed: %s", terminal.Unreported(s))}
	}
}

// nameCriticalProblem writes the oldest critical problem, which often is why the clients of a drain have not come back.
func nameCriticalProblem(ctx context.Context, c *admin.Client, errs io.Writer) {
	if s, err := c.Status(ctx); err == nil && len(s.Attention) > 0 && s.Attention[0].Severity == problem.Critical {
		fmt.Fprintf(errs, "the edge has a critical problem (see mqedge status): %s\n", admin.Printable(s.Attention[0].Message))
	}
}
