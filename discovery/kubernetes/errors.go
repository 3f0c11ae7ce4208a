package kubernetes

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

var errWatchEnded = errors.New("the API server ended the watch")

// ForbiddenError means that the service account lacks the permission to list or to watch EndpointSlices.
type ForbiddenError struct {
	Namespace string
	Message   string // The API server's, which names the service account.
}

func (e *ForbiddenError) Error() string {
	return strings.TrimPrefix(fmt.Sprintf("%s: bind the pod's service account to a Role in namespace %s with the rule "+
		"{apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}", e.Message, e.Namespace), ": ")
}

// statusError is the Status object with which the API server reports a failure.
type statusError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Details struct {
		RetryAfterSeconds float64 `json:"retryAfterSeconds"` // An event of a watch has no Retry-After header.
	} `json:"details"`
}

// readRetryAfter applies the Retry-After header of the response, which has seconds or a date (RFC 9110 section 10.2.3).
func (e *statusError) readRetryAfter(h http.Header, now time.Time) {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		e.Details.RetryAfterSeconds = float64(seconds)
	} else if date, err := http.ParseTime(value); err == nil {
		if sent, err := http.ParseTime(h.Get("Date")); err == nil { // The server's clock may differ from that of this host.
			now = sent
		}
		e.Details.RetryAfterSeconds = date.Sub(now).Seconds()
	}
}

func (e *statusError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the API server answered %d %s: %s", e.Code, http.StatusText(e.Code), e.Message), ": ")
}

// statusCode returns the HTTP status behind an error, or 0 if there was no response.
func statusCode(err error) int {
	if _, forbidden := errors.AsType[*ForbiddenError](err); forbidden {
		return http.StatusForbidden
	}
	if status, is := errors.AsType[*statusError](err); is {
		return status.Code
	}
	return 0
}

// isRoutine reports whether a watch has ended as every watch does in time: the server has closed it, or has forgotten its version.
func isRoutine(err error) bool {
	return errors.Is(err, errWatchEnded) || statusCode(err) == http.StatusGone
}

// retryAfter returns how long an overloaded or failing server has asked its client to wait, up to maxRetryAfter.
func retryAfter(err error) time.Duration {
	status, is := errors.AsType[*statusError](err)
	if !is || status.Code != http.StatusTooManyRequests && status.Code < http.StatusInternalServerError {
		return 0
	}
	return time.Duration(min(max(status.Details.RetryAfterSeconds, 0), maxRetryAfter.Seconds()) * float64(time.Second))
}
