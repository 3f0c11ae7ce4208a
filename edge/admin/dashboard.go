package admin

import (
	"embed"
	"net/http"
	"path"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// ui holds the dashboard's files, which are served unchanged.
//
//go:embed ui
var ui embed.FS

// contentSecurityPolicy lets the page load its own files and send requests to its own address. It forbids inline scripts and frames, and
// uses Trusted Types to forbid assigning strings to innerHTML.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// uiFile serves the named dashboard file. An empty name is taken from the URL. The files are small and change with the program, so
// browsers do not cache them.
func uiFile(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		file := name
		if file == "" {
			file = r.PathValue("file")
		}
		body, err := ui.ReadFile("ui/" + file)
		if err != nil {
			writeError(w, http.StatusNotFound, "the dashboard has no such file")
			return
		}
		h := w.Header()
		h.Set("Content-Type", contentTypes[path.Ext(file)])
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		_, _ = w.Write(body)
	}
}

// Access is the response of /api/v1/access. It says whether the caller may make changes, such as a drain, and may see clients.
type Access struct {
	// Changes is "token" if changes need the token. Without a token file, it is "open" for root and mqedge's user, and otherwise "refused".
	Changes string `json:"changes"`
	Allowed bool   `json:"allowed"` // A change with this request's headers would be allowed.
	Reason  string `json:"reason"`  // Why Allowed is false.

	ReadToken bool `json:"read_token,omitempty"` // The request has the token that can only read.
	// Restricted says why the caller may not see clients, events and the configuration. It is empty if the caller may.
	Restricted string `json:"restricted,omitempty"`
}

// access serves an [Access]. It authorizes the request as if it were a change, and as if it listed clients.
func (s *Server) access(g *guard) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a := Access{Changes: "open", Allowed: true}
		if denied := s.refusalOf(g, r, needsControl); denied != nil {
			sent, _ := g.tokens.identify(r) // With an error, it is not the read token.
			a = Access{Changes: "refused", Reason: denied.text, ReadToken: sent == readToken}
		}
		if g.hasTokenFile() {
			a.Changes = "token"
		}
		if denied := s.refusalOf(g, r, needsDetails); denied != nil {
			a.Restricted = denied.text
		}
		writeJSON(w, http.StatusOK, a)
	}
}

// status returns what the dashboard and `mqedge status` show.
func (s *Server) status(src Source) Status {
	st := StatusOf(src)
	st.Version, st.Host = s.o.Version, s.o.Host
	st.Attention = slicesx.OrEmpty(src.Problems())
	return st
}

// StatusOf returns the status without Version, Host and Attention. Package problems derives Attention from this result.
func StatusOf(src Source) Status {
	st := Status{
		Time: time.Now(), Limits: src.Limits(), Listeners: slicesx.OrEmpty(src.Listeners()), Upstreams: slicesx.OrEmpty(src.Upstreams()),
		Members: slicesx.OrEmpty(src.Members()), Announced: src.Announcements(),
		Certificates: slicesx.OrEmpty(src.Certificates()), Drains: src.Drains(),
		Upgrade: src.LatestUpgrade(), Successors: src.Successors(), FailedReload: src.FailedReload(), Reconnecting: src.Reconnecting(),
	}
	st.Ready, st.Reason = src.Ready()
	return st
}
