package web

import (
	"io"
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/proxy/reason"
)

// challengePath is where a CA asks for a token (RFC 8555 section 8.3).
const challengePath = "/.well-known/acme-challenge/"

// answerChallenge answers a CA, and reports whether it has. Another program may have ordered a certificate too, so unknown tokens are
// requests like others.
func (x *exchange) answerChallenge() bool {
	token, is := strings.CutPrefix(x.request.URL.Path, challengePath)
	if !is || x.serving.Challenge == nil || x.request.Method != http.MethodGet {
		return false
	}
	answer, known := x.serving.Challenge(token)
	if !known {
		return false
	}
	x.reason = reason.Challenge
	x.Header().Set("Content-Type", "application/octet-stream")
	x.Header().Set("Cache-Control", "no-store")
	io.WriteString(x, answer)
	return true
}
