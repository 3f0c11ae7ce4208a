package balancer

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/safetext"
)

// reason describes the endpoint's recent failures, and whether they have ejected it (taken it out of service). The text is for the status
// and the log. It is "" if the endpoint is in use and has no recent failures. e.mu is held.
func (e *endpointState) reason(s *snapshot, now time.Duration) string {
	nextProbeAt := time.Duration(e.nextProbeAt.Load())
	if nextProbeAt == notEjected {
		return e.reasonInUse(s, now)
	}
	return e.reasonEjected(s, nextProbeAt-now)
}

// reasonInUse describes the recent failures of an endpoint that is not ejected. If they have reached the threshold, it adds why the
// endpoint is still in use.
func (e *endpointState) reasonInUse(s *snapshot, now time.Duration) string {
	count := len(failuresWithin(e.recentFailures, now, s.FailTimeout))
	if count == 0 {
		return ""
	}
	text := e.describeFailures(count, s)
	switch {
	case count < e.threshold(s.MaxFails):
		return text
	case s.singleEndpoint:
		return text + ", in use as the only endpoint"
	}
	return text + ", in use because too many others are out"
}

// reasonEjected says why an endpoint was ejected and when it is probed next. It adds the error of the latest probe if it differs from the
// cause.
func (e *endpointState) reasonEjected(s *snapshot, untilProbe time.Duration) string {
	next := "now"
	if untilProbe > 0 {
		next = "in " + max(untilProbe.Round(time.Second), time.Second).String()
	}
	text := e.describeFailures(len(e.recentFailures), s) + ", next try " + next
	if !strings.Contains(e.cause, e.probeError) {
		text += ", the last probe failed: " + e.probeError
	}
	return text
}

// describeFailures returns a text such as "connect failed: connection refused (2 of 3 within 10s)". If failures is 0, as when probes
// have ejected the endpoint, it returns only the cause.
func (e *endpointState) describeFailures(failures int, s *snapshot) string {
	if failures == 0 {
		return e.cause
	}
	return fmt.Sprintf("%s (%d of %d within %v)", e.cause, failures, e.threshold(s.MaxFails), s.FailTimeout)
}

// failuresWithin returns the failures that are not older than the window. It does not change the slice.
func failuresWithin(failures []failure, now, window time.Duration) []failure {
	first := slices.IndexFunc(failures, func(f failure) bool { return now-f.at <= window })
	if first < 0 {
		return nil
	}
	return failures[first:]
}

func describeOutcome(o Outcome, err error) string {
	if err == nil {
		return o.String()
	}
	return o.String() + ": " + Describe(err)
}

// maxDescription limits the text of one error, in bytes, because every status response repeats it.
const maxDescription = 200

// Describe returns the text of an error without the address and the system call, which the reader knows already.
func Describe(err error) string {
	if inOperation, ok := errors.AsType[*net.OpError](err); ok && inOperation.Err != nil {
		err = inOperation.Err
	}
	if inCall, ok := errors.AsType[*os.SyscallError](err); ok && inCall.Err != nil {
		err = inCall.Err
	}
	return safetext.Truncate(err.Error(), maxDescription)
}
