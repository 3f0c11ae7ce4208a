package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// refusal is the response to a request that is not allowed.
type refusal struct {
	status int
	text   string
}

// tokenKey is in every refusal that a token would have prevented, in all versions. Responses have no code for that, so [ConcernsToken]
// searches for this text.
const tokenKey = "admin.token_file"

// tokenUnusable is the response if the token file cannot be read. It hides the reason, because the client is not authenticated.
const tokenUnusable = "mqedge cannot use its " + tokenKey + ": see its log for the reason"

// tokenHeader is how a refusal describes the header that a request lacks.
const tokenHeader = "Authorization: Bearer TOKEN"

// setToken is the remedy that always works on a server without a token file.
const setToken = "set " + tokenKey + " and send that token"

// userUnknown is in the refusal of a server without a token file on which not even root is recognised.
const userUnknown = "mqedge cannot tell which user has sent the request"

// beyondLoopback is in the refusal of a change by a server without a token file that other hosts can reach.
const beyondLoopback = "the admin address is not a loopback address and has no token"

// ErrForbidden matches the error of a [Client] whose request was refused because of its sender.
var ErrForbidden = errors.New("the request needs sudo or a token")

// forbiddenError has the text of a server's refusal.
type forbiddenError struct{ error }

func (forbiddenError) Is(target error) bool { return target == ErrForbidden }

// ConcernsToken reports whether an error that a server has sent is about the token or its file.
func ConcernsToken(err error) bool { return strings.Contains(err.Error(), tokenKey) }

// AsksForToken reports whether an error that a server has sent only says that the request lacks the token.
func AsksForToken(err error) bool { return strings.Contains(err.Error(), tokenHeader) }

// RefusesAllChanges reports whether an error that a server has sent says that it accepts no change, whatever the request contains.
func RefusesAllChanges(err error) bool {
	return strings.Contains(err.Error(), userUnknown) || strings.Contains(err.Error(), beyondLoopback)
}

func forbid(format string, args ...any) *refusal {
	return &refusal{http.StatusForbidden, fmt.Sprintf(format, args...)}
}

// tokenFailure returns the response to a request whose token or user could not be checked because of err.
func tokenFailure(err error) refusal {
	if isOutOfFiles(err) {
		const text = "mqedge has too many open files to check the token or the user: try again, or raise its limit of open files"
		return refusal{http.StatusServiceUnavailable, text}
	}
	return refusal{http.StatusInternalServerError, tokenUnusable}
}

func (denied *refusal) write(w http.ResponseWriter) {
	if denied.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	writeError(w, denied.status, denied.text)
}
