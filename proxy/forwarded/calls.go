package forwarded

import (
	"slices"
	"strings"
)

// Calls is the part of the changes to an upstream's gRPC calls that needs no client. The zero value changes nothing.
type Calls struct {
	Own     Edits  // for the calls that mqedge makes itself
	Common  Edits  // those of Own that every listener and route to the upstream makes
	AddPath string // It is encoded, and has no slash at the end.
}

// Equal reports whether both make the same changes.
func (c Calls) Equal(other Calls) bool {
	return c.AddPath == other.AddPath && slices.Equal(c.Own, other.Own) && slices.Equal(c.Common, other.Common)
}

// Redact removes the tokens in the headers from a text, because a server may quote the one that it rejects. Short words such as Bearer
// stay, as they would match everywhere.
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
