package convert

import (
	"bytes"

	"github.com/mqedge/mqedge/internal/textfile"
)

// Text returns the text in the content of a file of nginx or HAProxy. In these programs only LF ends a comment, so a CR is a line end only
// in a file without any LF. Otherwise "# was:\rallow all;" would be imported as a rule.
func Text(data []byte) []byte {
	text := textfile.ToUTF8(data)
	if bytes.ContainsRune(text, '\n') {
		return text
	}
	return textfile.ReplaceLineEnds(text)
}
