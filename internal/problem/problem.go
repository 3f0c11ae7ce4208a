// Package problem defines [Problem], the description of a lasting failure that needs an operator's attention. Components report their
// failures with this type, and package edge/problems collects all problems of a process in one list.
package problem

import "time"

// RestartAdvice must be in the error of a failed reload or upgrade that a restart would fix. Package edge/problems searches the error's
// text for these words. An error type would not work, because an upgrade's error comes from another process.
const RestartAdvice = "restart mqedge"

// Severity is how urgent a problem is.
type Severity string

const (
	// Critical means that clients are not served, or are served without their checks, or soon will be.
	Critical Severity = "critical"
	// Warning means that clients are served, but more slowly or at a higher risk.
	Warning Severity = "warning"
)

// Problem is an entry of /api/v1/problems. Its kind and subject identify it. It is also an error, so that a component can return several
// with [errors.Join].
type Problem struct {
	Kind     Kind      `json:"kind"`
	Severity Severity  `json:"severity"` // Always Kind.Severity().
	Subject  string    `json:"subject"`  // What is affected. It begins with edge, listener, upstream, endpoint, node, certificate or gossip.
	Since    time.Time `json:"since"`    // Zero until package edge/problems lists the problem.
	Message  string    `json:"message"`  // It can be understood without the subject, and may change while the problem lasts.
	Remedy   string    `json:"remedy"`

	Node string `json:"node,omitempty"` // The node that the subject is or belongs to, if it has a name.

	// Name and Cause are set for kinds that often affect many nodes at once, so that a [Group] can show them as "node1, node2: CAUSE".
	Name  string `json:"name,omitempty"`  // A short name of the subject, preferably its node's name.
	Cause string `json:"cause,omitempty"` // The part of the message that all subjects share.

	err error
}

// New returns a problem with the usual remedy of its kind.
func New(kind Kind, subject, message string) Problem {
	return Problem{Kind: kind, Severity: kind.Severity(), Subject: subject, Message: message, Remedy: kinds[kind].remedy}
}

// Caused returns a problem whose message is the effect followed by the error.
func Caused(kind Kind, subject, effect string, err error) Problem {
	p := New(kind, subject, effect+": "+err.Error())
	p.err = err
	return p
}

// Unwrap returns the error that was passed to [Caused], or nil.
func (p Problem) Unwrap() error { return p.err }

// WithRemedy returns the problem with a more specific remedy, unless that is empty.
func (p Problem) WithRemedy(remedy string) Problem {
	if remedy != "" {
		p.Remedy = remedy
	}
	return p
}

// WithCause returns the problem with its Name and Cause.
func (p Problem) WithCause(name, cause string) Problem {
	p.Name, p.Cause = name, cause
	return p
}

// Error returns the message, followed by the remedy if that is not the usual one.
func (p Problem) Error() string {
	if p.Remedy == kinds[p.Kind].remedy {
		return p.Message
	}
	return p.Message + "; " + p.Remedy
}

// In returns the problems that err consists of. err must be nil, a [Problem], or joined from such errors.
func In(err error) (all []Problem) {
	switch err := err.(type) { //nolint:errorlint // Every part is needed, not only the first.
	case Problem:
		all = append(all, err)
	case interface{ Unwrap() []error }:
		for _, part := range err.Unwrap() {
			all = append(all, In(part)...)
		}
	}
	return all
}
