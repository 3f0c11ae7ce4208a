package admin

import (
	"crypto/subtle"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/internal/tokenfile"
)

const readTokenKey = "admin.read_token_file"

// tokenKind is the token that a request has sent. Each kind allows all that the previous one does.
type tokenKind int

const (
	noToken tokenKind = iota
	readToken
	adminToken
)

// tokens compares requests with what the token files hold now. A file that cannot be used does not affect the other token.
type tokens struct {
	adminFile string
	readFile  string // It may be "".
	log       *slog.Logger
}

// require refuses a request whose token allows less than needed. whatNeeds is the subject and verb for the refusal's text, such as
// "changes need".
func (t tokens) require(r *http.Request, needed tokenKind, whatNeeds string) (*refusal, error) {
	const remedy = "; pass that file to a command with --token-file"
	sent, err := t.identify(r)
	if err != nil || sent >= needed {
		return nil, err
	}
	if sent == readToken {
		text := "the token from " + readTokenKey + " can only read: " + whatNeeds + " the token from " + tokenKey
		return &refusal{http.StatusForbidden, text + remedy}, nil
	}
	keys := tokenKey
	if needed == readToken && t.readFile != "" {
		keys += " or " + readTokenKey
	}
	return &refusal{http.StatusUnauthorized, whatNeeds + " the header " + tokenHeader + " with the token from " + keys + remedy}, nil
}

// identify tries the read token first, so that a token that is in both files during a rotation gets no admin rights.
func (t tokens) identify(r *http.Request) (tokenKind, error) {
	sent := bearerToken(r)
	isReadToken, readErr := holdsToken(t.readFile, sent)
	if isReadToken {
		return readToken, nil
	}
	switch isAdminToken, err := holdsToken(t.adminFile, sent); {
	case err != nil:
		return noToken, fmt.Errorf("%s: %w", tokenKey, err)
	case isAdminToken:
		return adminToken, nil
	}
	if readErr != nil && sent != "" { // The response stays 401, so that the dashboard asks for the token that still works.
		t.log.Error("admin: the read token cannot be checked", "error", fmt.Errorf("%s: %w", readTokenKey, readErr))
	}
	return noToken, nil
}

// bearerToken returns the token of a request, or "".
func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimPrefix(strings.TrimSpace(token), "\uFEFF") // Scripts send the file with its byte order mark.
}

// holdsToken reports whether a file contains the token. The file "" contains none.
func holdsToken(file, token string) (bool, error) {
	if file == "" {
		return false, nil
	}
	want, err := tokenfile.Read(file)
	if err != nil {
		return false, err
	}
	if want == "" {
		return false, fmt.Errorf("%s is empty: write a long random token into it", file)
	}
	return subtle.ConstantTimeCompare([]byte(token), []byte(want)) == 1, nil
}
