package web

import (
	"io"
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/proxy/reason"
)

// challengePath is the path prefix of ACME's HTTP-01 challenge (RFC 8555 section 8.3).
const challengePath = "/.well-known/acme-challenge/"

// answerChallenge responds to the request if it is an ACME challenge for mqedge, and reports whether it did. A request with an unknown
// token is handled like any other request, because another program may have ordered a certificate too.
func (x *exchange) answerChallenge() bool {
	token, isChallenge := strings.CutPrefix(x.request.URL.Path, challengePath)
	if !isChallenge || x.settings.Challenge == nil || x.request.Method != http.MethodGet {
		return false
	}
	response, known := x.settings.Challenge(token)
	if !known {
		return false
	}
	x.reason = reason.Challenge
	x.Header().Set("Content-Type", "application/octet-stream")
	x.Header().Set("Cache-Control", "no-store")
	io.WriteString(x, response)
	return true
}
