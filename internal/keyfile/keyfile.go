// Package keyfile parses files that have one key per line in base64, such as gossip keys and the secrets for session tickets.
package keyfile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/internal/textfile"
)

// MaxGossipFileSize is the maximum size of gossip.key_file, in bytes.
const MaxGossipFileSize = 64 << 10

// Limits says which keys a file may contain.
type Limits struct {
	Sizes   []int // The allowed sizes of a decoded key, in bytes.
	MaxKeys int
}

// Messages has the caller's wording of each error. No message gets the text of a line, because errors are logged and keys are secret.
type Messages struct {
	NotBase64 string // A format for the line number.
	WrongSize string // A format for the line number and the size of the key.
	TooMany   string // A format for the line number.
	Empty     string
}

// GossipLimits returns the limits of gossip.key_file, on which the configuration check and the gossip node must agree. The sizes are
// those of AES keys, which memberlist requires.
func GossipLimits() Limits { return Limits{Sizes: []int{16, 24, 32}, MaxKeys: 8} }

// Parse returns the keys in the order of their lines, or the first error. It ignores blank lines and white space around a key. A file
// without keys is an error. The text must be UTF-8, as package textfile returns it.
func Parse(text []byte, limits Limits, messages Messages) ([][]byte, error) {
	var keys [][]byte
	number := 0
	for line := range bytes.Lines(text) {
		number++
		line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\uFEFF"))) // Concatenated files have several byte order marks.
		if len(line) == 0 {
			continue
		}
		key, err := base64.StdEncoding.AppendDecode(nil, line)
		switch {
		case bytes.ContainsRune(line, 0):
			return nil, fmt.Errorf("line %d %s", number, textfile.HasNUL)
		case err != nil:
			return nil, fmt.Errorf(messages.NotBase64, number)
		case !slices.Contains(limits.Sizes, len(key)):
			return nil, fmt.Errorf(messages.WrongSize, number, len(key))
		case len(keys) == limits.MaxKeys:
			return nil, fmt.Errorf(messages.TooMany, number)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New(messages.Empty)
	}
	return keys, nil
}
