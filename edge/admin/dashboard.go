package admin

import (
	"embed"
	"net/http"
	"path"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// ui are the files of the dashboard, as the browser gets them.
//
//go:embed ui
var ui embed.FS

// policy lets the page load its own files and send requests to its own address. Inline scripts, markup made of text and frames are
// not allowed.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// uiFile serves one of the dashboard's files. They are small and change with the program, so browsers do not cache them.
func uiFile(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		file := name
		if file == "" {
			file = r.PathValue("file")
		}
		body, err := ui.ReadFile("ui/" + file)
		if err != nil {
			fail(w, http.StatusNotFound, "the dashboard has no such file")
			return
		}
		h := w.Header()
		h.Set("Content-Type", contentTypes[path.Ext(file)])
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		_, _ = w.Write(body)
	}
}

// Access is the answer of /api/v1/access: whether a client may change things.
type Access struct {
	Changes string `json:"changes"` // open: all who reach the address; token: all who send it; refused: nobody
	Allowed bool   `json:"allowed"` // by what was sent with this request
	Reason  string `json:"reason"`  // why not

	ReadToken bool `json:"read_token,omitempty"` // The request has the token that can only read.
}

// access applies the rules for changing calls, and changes nothing.
func (s *Server) access(g *guard) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a := Access{Changes: g.changes(), Allowed: true}
		switch no, err := g.change(r); {
		case err != nil:
			s.o.Logger.Error("admin: a changing call cannot be authorized", "error", err)
			a.Allowed, a.Reason = false, tokenFailure(err).text
		case no != nil:
			a.Allowed, a.Reason = false, no.text
			sent, _ := g.tokens.identify(r) // With an error, it is not the read token.
			a.ReadToken = sent == readToken
		}
		answer(w, http.StatusOK, a)
	}
}

// status answers with all that one screen shows.
func (s *Server) status(w http.ResponseWriter, _ *http.Request) {
	src := s.o.Source
	st := StatusOf(src)
	st.Version, st.Host, st.Problems, st.Attention = s.o.Version, s.o.Host, src.Failures(), slicesx.OrEmpty(src.Problems())
	answer(w, http.StatusOK, st)
}

// StatusOf returns the status without the version, the host and the problems, which follow from it.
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
