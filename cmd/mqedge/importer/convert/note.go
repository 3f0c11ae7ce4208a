package convert

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/internal/safetext"
)

// NotTransparent is the note about a proxy that connects to endpoints from the address of the client.
const NotTransparent = "mqedge has no transparent proxying, so endpoints see its address instead of the client's: " +
	"to pass on the client's address, set send_proxy: v2 in the upstream and proxy_protocol = true in EMQX's listener; " +
	"its access_rules still see only mqedge, so move them to allow and deny"

// NoUploadLimit is the note about a limit for the bandwidth from clients.
const NoUploadLimit = "mqedge does not limit bandwidth, so clients can send faster than before: set bytes_rate in EMQX's listener instead"

// NoDownloadLimit is the note about a limit for the bandwidth to clients.
const NoDownloadLimit = "mqedge does not limit bandwidth, so clients can receive faster than before; " +
	"EMQX's bytes_rate only limits what they send"

// OwnAuthority is the note about a proxy that passes on the host name of gRPC calls.
const OwnAuthority = "gRPC calls get the endpoint's address as :authority, and not the Host that the client has sent: " +
	"if the servers need a certain name, set authority in the upstream"

// NoCallTimeout is the note about a timeout for the responses of a gRPC server.
const NoCallTimeout = "skipped, because a call only times out at the deadline that its caller sends (grpc-timeout)"

// ProtectedPage is the note about a statistics or status page with a password or access rules.
const ProtectedPage = "this page is protected, whereas mqedge shows its status and metrics to everybody who reaches admin.bind, which " +
	"stays on loopback: to protect them too, set admin.token_file and admin.protect_reads: true"

// Place is a position in the imported configuration.
type Place struct {
	File  string
	Line  int
	Word  string // The name of the directive.
	Order int    // Its position in the order in which nginx or HAProxy reads the directives.

	tableLabel string
}

// About returns p with a short label, which the summary table of ports ([PortTable]) shows instead of the directive's name.
func (p Place) About(label string) Place {
	p.tableLabel = label
	return p
}

// String returns FILE:LINE.
func (p Place) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Severity says how a note affects who is served.
type Severity int

const (
	Information Severity = iota // The same clients and requests are served as before.
	Stricter                    // Some that were served before are not.
	Looser                      // Some that were refused before may be served, or an endpoint may get what it did not get before.
)

func (s Severity) String() string {
	return [...]string{"information", "stricter than before", "looser than before"}[s]
}

// Note is about a directive that was not imported, or was changed.
type Note struct {
	File      string
	Line      int
	Directive string
	Severity  Severity
	Text      string // why, and what mqedge does instead
	Detail    bool   // It leaves the reader nothing to decide.

	order      int
	tableLabel string // What the table of ports shows, or "" if the note makes no difference to a port.
}

// String returns FILE:LINE: directive: severity: text.
func (n Note) String() string {
	return fmt.Sprintf("%s:%d: %s: %s: %s", n.File, n.Line, n.Directive, n.Severity, n.Text)
}

// Note adds information about a place.
func (d *Draft) Note(at Place, format string, args ...any) {
	d.add(at, Information, fmt.Sprintf(format, args...))
}

// Detail adds information that leaves the reader nothing to decide.
func (d *Draft) Detail(at Place, format string, args ...any) {
	d.record(at, Note{Severity: Information, Text: fmt.Sprintf(format, args...), Detail: true})
}

// Lost adds information about a feature that clients or endpoints will miss, although the same clients are served: a limit, a source
// address, a header or a check. The table of ports says that they are served without it.
func (d *Draft) Lost(at Place, feature, format string, args ...any) {
	d.record(at, Note{Text: fmt.Sprintf(format, args...), tableLabel: "without " + feature})
}

// Stricter notes that the result does not serve some clients or requests that the original serves.
func (d *Draft) Stricter(at Place, format string, args ...any) {
	d.add(at, Stricter, fmt.Sprintf(format, args...))
}

func (d *Draft) add(at Place, s Severity, text string) {
	note := Note{Severity: s, Text: text}
	if s != Information {
		note.tableLabel = cmp.Or(at.tableLabel, Quote(at.Word))
	}
	d.record(at, note)
}

// record ignores a repeated note, because an inherited directive is read once for each server that inherits it.
func (d *Draft) record(at Place, note Note) {
	note.File, note.Line, note.Directive, note.order = at.File, at.Line, Quote(at.Word), at.Order
	if !d.noted[note] {
		d.noted[note] = true
		d.notes = append(d.notes, note)
	}
}

// Notes returns all notes, in the order of the imported configuration.
func (d *Draft) Notes() []Note {
	slices.SortStableFunc(d.notes, func(a, b Note) int { return cmp.Compare(a.order, b.order) })
	return d.notes
}

// maxQuoted is the maximum length of a text in a message.
const maxQuoted = 200

// Quote returns text of the file for a message. It adds quotes only if the text is empty, too long, or not safe for a terminal.
func Quote(s string) string {
	s = s[:min(len(s), 2*maxQuoted)] // A wrong file may be a single line of many megabytes.
	quoted := fmt.Sprintf("%q", s)
	if quoted == `"`+s+`"` && s != "" && len(s) <= maxQuoted {
		return s
	}
	if len(quoted) > maxQuoted {
		return safetext.Truncate(quoted, maxQuoted) + `"`
	}
	return quoted
}
