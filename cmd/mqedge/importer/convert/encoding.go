package convert

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// misencodedWord is a word of the original that is [Misencoded].
type misencodedWord struct {
	at   Place
	text string
}

// Misencoded reports whether a text has bytes that are not valid UTF-8, as in a file that was saved as Latin-1. It is also true of
// [utf8.RuneError], because nginx's parser has already replaced such bytes with that character.
func Misencoded(text string) bool { return strings.ContainsRune(text, utf8.RuneError) }

// RecordMisencoded remembers the words of a directive that are [Misencoded], so that [Draft.Finish] can name their line.
func (d *Draft) RecordMisencoded(at Place, words []string) {
	for _, word := range words {
		if Misencoded(word) {
			d.misencoded = append(d.misencoded, misencodedWord{at, word})
		}
	}
}

// checkEncoding refuses a result with a value that is not UTF-8, which mqedge cannot load. It checks the result instead of the original,
// because the original may have such bytes where they do no harm: in a site that is not imported, or in the packet of a health check.
func (d *Draft) checkEncoding(result []byte) error {
	var document any
	if err := yaml.Unmarshal(result, &document); err != nil { // This decodes the !!binary that stands for invalid UTF-8.
		return fmt.Errorf("cannot read the result again: %w", err)
	}
	values := fmt.Sprint(document)
	if !Misencoded(values) {
		return nil
	}
	if len(d.misencoded) == 0 {
		return errors.New("the result would have a path that is not valid UTF-8: rename that file or directory, and import again")
	}
	// The first word stands in for one that the translation has changed, because both have the same remedy.
	inResult := slices.IndexFunc(d.misencoded, func(w misencodedWord) bool { return strings.Contains(values, w.text) })
	word := d.misencoded[max(inResult, 0)]
	return fmt.Errorf("%s:%d: %s is not valid UTF-8, which mqedge's configuration cannot hold: save the file as UTF-8, and import again",
		word.at.File, word.at.Line, Quote(word.text))
}
