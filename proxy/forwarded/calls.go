package forwarded

import (
	"slices"
	"strings"
)

// Calls has the configured changes to an upstream's gRPC calls that do not depend on a client: constant header fields, such as a token, and
// a path prefix. mqedge can therefore also apply them to its own calls, such as health checks. The zero value changes nothing.
type Calls struct {
	Own     Edits  // For the calls that mqedge makes itself.
	Common  Edits  // The edits in Own that all listeners and routes to the upstream share. They apply to every call.
	AddPath string // The path prefix, percent-encoded and without a trailing slash.
}

// Equal reports whether both make the same changes.
func (c Calls) Equal(other Calls) bool {
	return c.AddPath == other.AddPath && slices.Equal(c.Own, other.Own) && slices.Equal(c.Common, other.Common)
}

// Redact removes the configured header values from text, because a server's error may quote a token that it rejects. Short words such as
// Bearer stay, as they would match everywhere.
func (c Calls) Redact(text string) string {
	const minLength = 7
	for _, edit := range c.Own {
		for word := range strings.FieldsSeq(edit.Value) {
			if len(word) >= minLength {
				text = strings.ReplaceAll(text, word, "…")
			}
		}
	}
	return text
}
