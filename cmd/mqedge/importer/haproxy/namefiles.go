package haproxy

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

const byteOrderMark = "\ufeff"

// These limit a file of names. It may be larger than other files, because it is usually not copied. The number of lines keeps a file of
// very short lines from exhausting the memory.
const (
	maxListSize  = 64 << 20
	maxListLines = 4_000_000
)

// nameFile is the pattern file of an ACL, as in "req.ssl_sni -f FILE", with the way in which the ACL compares its lines. The lines are
// names, such as hosts, client ids or user names.
type nameFile struct {
	name string
	comparison
}

// patternLines returns the lines of a pattern or map file as HAProxy reads them: it skips blanks and comments only at the start of a line.
func patternLines(data []byte) (lines []string) {
	for text := range strings.Lines(string(data)) {
		if end := strings.IndexAny(text, "\r\n"); end >= 0 {
			text = text[:end]
		}
		if text = strings.TrimLeft(text, " \t"); text != "" && text[0] != '#' {
			lines = append(lines, text)
		}
	}
	return lines
}

func checkLineCount(file string, data []byte, limit int) error {
	if bytes.Count(data, []byte("\n")) > limit {
		return fmt.Errorf("%s: the file exceeds the maximum of %d lines: check the path", file, limit)
	}
	return nil
}

// testOfFile returns the test for a file of names. It remembers the result, because each rule that uses an ACL parses it again.
func (im *importer) testOfFile(f nameFile) textTest {
	t, known := im.nameFiles[f]
	if !known {
		t = f.translate(im.File(f.name))
		im.nameFiles[f] = t
	}
	return t
}

// strayText matches a line whose comment or invisible characters were hardly meant as part of the name.
var strayText = regexp.MustCompile(`\s#|\s$|^` + byteOrderMark)

// translate returns the file as a condition of routes. The condition names the file if mqedge reads it as HAProxy does, and otherwise has a
// copy of the names.
func (f nameFile) translate(path string) textTest {
	data, err := rawContents(path, maxListSize)
	err = cmp.Or(err, checkLineCount(path, data, maxListLines))
	// The file may exist only where mqedge will run. The check of the imported configuration reports that.
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return textTest{fileErr: err}
	}
	values := slices.DeleteFunc(patternLines(data), func(value string) bool { return strings.HasPrefix(value, byteOrderMark+"#") })
	t := f.testOf(values)
	for _, value := range values {
		if !f.comparesHostNames() && strayText.MatchString(value) {
			t.unmatched = append(t.unmatched, unmatched{value, "comments and invisible characters count as part of the name"})
		}
	}
	if i := slices.IndexFunc(values, f.readsDifferently); i >= 0 {
		t.copied = []copiedFile{{f.name, values[i]}}
		return t
	}
	t.patterns, t.files = nil, []string{path}
	return t
}

// readsDifferently reports whether mqedge would reject a line, or match other clients with it than HAProxy does.
func (f nameFile) readsDifferently(value string) bool {
	trimmed := strings.TrimSpace(strings.TrimPrefix(value, byteOrderMark))
	return trimmed != value || strings.Contains(value, "*") || strings.ContainsFunc(value, convert.Control) || f.ruledOutByConverter(value)
}

// copiedFile is a file of names that routes cannot refer to, with the first line that prevents it.
type copiedFile struct{ name, line string }

// noteValues adds the notes about the values of a test that do not depend on the rule that uses it.
func (im *importer) noteValues(l *line, t textTest) {
	im.noteUnmatched(l, t.unmatched)
	if t.fileErr != nil {
		im.note(l, "%v", t.fileErr)
	}
	for _, f := range t.copied {
		im.note(l, "the names in %s are copied into the routes, because mqedge would read the line %s differently: import again "+
			"after a change", convert.Quote(f.name), quoteValue(f.line))
	}
}
