// Package tokenfile reads the files with the tokens of the admin address. The server, the commands and `mqedge check` all use it, so that
// they agree on what a file contains.
package tokenfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/internal/textfile"
)

// MaxSize is the maximum size of a token file, in bytes.
const MaxSize = 64 << 10

// ErrSeveralLines is the error for a content that no HTTP header can carry. Its text follows the name of the file.
var ErrSeveralLines = errors.New("has several lines or is not text: write only the token into it, in UTF-8")

// Read returns the token in a file. It is "" if the file has only white space.
func Read(file string) (string, error) {
	data, err := textfile.ReadAtMost(file, MaxSize)
	if err != nil {
		return "", err
	}
	token, err := Parse(data)
	if err != nil {
		return "", fmt.Errorf("%s %w", file, err)
	}
	return token, nil
}

// Parse is like [Read], for the content of a file. Its only error is [ErrSeveralLines].
func Parse(data []byte) (string, error) {
	const del = 0x7f
	token := strings.TrimSpace(string(textfile.Decode(data)))
	if strings.ContainsFunc(token, func(r rune) bool { return r < ' ' && r != '\t' || r == del }) {
		return "", ErrSeveralLines
	}
	return token, nil
}
