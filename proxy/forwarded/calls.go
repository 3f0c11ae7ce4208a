package forwarded

import (
	"slices"
	"strings"
)

// Calls is a set of edits for the gRPC calls to an upstream: constant header fields, such as a token, and a path prefix.
// They do not depend on a client, so mqedge can also add them to its own requests, such as health checks. The zero value changes nothing.
type Calls struct {
	Own     Edits  // The fields that any listener or route to the upstream sets. For mqedge's own requests.
	Common  Edits  // The fields that every such listener and route sets. For EMQX's hook calls.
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
