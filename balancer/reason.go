package balancer

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// reason describes the failures that still count. e.mu is held.
func (e *endpointState) reason(s *snapshot, now time.Duration) string {
	retryAt := time.Duration(e.retryAt.Load())
	if retryAt == 0 {
		return e.reasonInUse(s, now)
	}
	return e.reasonEjected(s, retryAt-now)
}

// reasonInUse describes the recent failures of an endpoint that is not ejected. If they are enough to eject it, it says why they have not.
func (e *endpointState) reasonInUse(s *snapshot, now time.Duration) string {
	count := len(within(e.recent, now, s.FailTimeout))
	if count == 0 {
		return ""
	}
	text := e.describeFailures(count, s)
	switch {
	case count < e.threshold(s.MaxFails):
		return text
	case s.single:
		return text + ", in use as the only endpoint"
	}
	return text + ", in use because too many others are out"
}

// reasonEjected says why an endpoint was ejected and when it is probed next. It adds the error of the latest probe if that is news.
func (e *endpointState) reasonEjected(s *snapshot, untilProbe time.Duration) string {
	next := "now"
	if untilProbe > 0 {
		next = "in " + max(untilProbe.Round(time.Second), time.Second).String()
	}
	text := e.describeFailures(len(e.recent), s) + ", next try " + next
	if !strings.Contains(e.cause, e.probeError) {
		text += ", the last probe failed: " + e.probeError
	}
	return text
}

// describeFailures returns the cause and, unless the endpoint was ejected for something else, the number of failures.
func (e *endpointState) describeFailures(failures int, s *snapshot) string {
	if failures == 0 {
		return e.cause
	}
	return fmt.Sprintf("%s (%d of %d within %v)", e.cause, failures, e.threshold(s.MaxFails), s.FailTimeout)
}

// within returns the failures that are not older than the window. It does not change the slice.
func within(failures []failure, now, window time.Duration) []failure {
	first := slices.IndexFunc(failures, func(f failure) bool { return now-f.at <= window })
	if first < 0 {
		return nil
	}
	return failures[first:]
}

func cause(o Outcome, err error) string {
	if err == nil {
		return o.String()
	}
	return o.String() + ": " + Describe(err)
}

// maxDescription limits what one failure may add to every status answer.
const maxDescription = 200

// Describe returns the text of an error without the address and the system call, which the reader knows already.
func Describe(err error) string {
	if inOperation, ok := errors.AsType[*net.OpError](err); ok && inOperation.Err != nil {
		err = inOperation.Err
	}
	if inCall, ok := errors.AsType[*os.SyscallError](err); ok && inCall.Err != nil {
		err = inCall.Err
	}
	text := err.Error()
	if len(text) > maxDescription {
		text = strings.ToValidUTF8(text[:maxDescription], "") + "…"
	}
	return text
}
