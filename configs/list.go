package configs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"github.com/mqedge/mqedge/configs/listfile"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/watch"
	"github.com/mqedge/mqedge/proxy/route"
)

const (
	// maxListFile is enough for a million names of 250 characters. It stops mqedge from parsing a huge file that was named by mistake.
	maxListFile = 256 << 20
	// maxListText is the size up to which a list's text is kept in memory. In an upgrade, the next process uses that text if the file is
	// just being rewritten. With a larger list, the upgrade then fails.
	maxListText = 1 << 20
	// maxListProblems is how many errors, and how many warnings, are described for a file. The others are only counted.
	maxListProblems = 100
)

// ListFormat parses a list file, such as a deny_file, which has one value per line. The result is a condition that matches a client's T.
type ListFormat[T any] struct {
	Name  string
	parse func(lines *listLines, capacity int) (values route.Condition[T], count int, err error)
}

// NameList is the format for client ids, user names and common names.
func NameList() ListFormat[string] {
	noMistake := func(string) string { return "" }
	unchanged := func(name string) string { return name }
	return patternList("names", noMistake, unchanged)
}

// HostList is the format for host names.
func HostList() ListFormat[string] { return patternList("hosts", hostMistake, route.HostName) }

// AddressList is the format for addresses and ranges.
func AddressList() ListFormat[netip.Addr] { return networkList("addresses", parseNetworks) }

// AllowedList is the format for an allow_file. Unlike [AddressList], it rejects an empty list.
func AllowedList() ListFormat[netip.Addr] { return networkList("allowed", parseAllowed) }

func patternList(name string, findMistake, normalize func(string) string) ListFormat[string] {
	return ListFormat[string]{name, func(lines *listLines, capacity int) (route.Condition[string], int, error) {
		patterns := new(route.Patterns)
		patterns.Grow(capacity)
		count, err := parseNames(lines, findMistake, func(name string) { patterns.Add(normalize(name)) })
		return patterns, count, err
	}}
}

func networkList(name string, parse func(*listLines, func(netip.Prefix)) (int, error)) ListFormat[netip.Addr] {
	return ListFormat[netip.Addr]{name, func(lines *listLines, capacity int) (route.Condition[netip.Addr], int, error) {
		networks := new(route.Networks)
		networks.Grow(capacity)
		count, err := parse(lines, networks.Add)
		return networks, count, err
	}}
}

// Load returns the content of a list file, or why the file cannot be read. files may be nil. Errors are as for [filecache.Load].
func (f ListFormat[T]) Load(files *filecache.Cache, file string) (*listfile.Content[T], error) {
	return filecache.Load(files, filecache.Key{File: file, Format: f.Name}, filecache.Parser[*listfile.Content[T]]{
		Open:  openList,
		Parse: func(s *filecache.Source) (*listfile.Content[T], error) { return f.read(file, s, s.Version, s.Reserve) },
	})
}

// Parse is Load for text that was already read.
func (f ListFormat[T]) Parse(file string, data []byte) *listfile.Content[T] {
	reserveNothing := func(int64) error { return nil }
	c, _ := f.read(file, bytes.NewReader(data), filecache.VersionOf(data), reserveNothing) // Reading a byte slice cannot fail.
	return c
}

// read goes through the text twice, and holds only a line at a time. The first pass finds out how much memory the second needs.
func (f ListFormat[T]) read(file string, text io.ReaderAt, v filecache.Version, reserve func(int64) error) (*listfile.Content[T], error) {
	c := &listfile.Content[T]{Version: v}
	capacity, cost := 0, min(v.Size, maxListText)
	for _, line := range newListLines(file, text, v.Size).all() {
		// A comment shows that a list without values was emptied on purpose. In address lists, ";" begins a comment too. "//" does not count,
		// so that the previous deny list stays in force if a generator pauses after such a header.
		c.HasComment = c.HasComment || bytes.ContainsAny(line, "#;[")
		if line[0] != '#' {
			capacity, cost = capacity+1, cost+route.PatternMemory(line)
		}
	}
	if err := reserve(cost + route.MemoryFor(capacity)); err != nil {
		return nil, err
	}
	if v.Size <= maxListText {
		c.Text = make([]byte, v.Size)
		if _, err := io.ReadFull(io.NewSectionReader(text, 0, v.Size), c.Text); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", file, err)
		}
	}
	lines := newListLines(file, text, v.Size)
	values, count, err := f.parse(lines, capacity)
	c.Mistakes, c.Warnings, c.EndsLine = err, lines.warnings.all(), !lines.unterminated
	if err == nil {
		c.Values, c.Empty = values, count == 0
	}
	return c, nil
}

// listProblems collects the errors or the warnings of a file.
type listProblems struct {
	file     string
	messages []string
	omitted  int
	next     int // The line of the first omitted problem.
}

func (p *listProblems) add(line int, message string) {
	switch {
	case len(p.messages) < maxListProblems:
		p.messages = append(p.messages, fmt.Sprintf("%s line %d: %s", p.file, line, message))
	case p.omitted == 0:
		p.omitted, p.next = 1, line
	default:
		p.omitted++
	}
}

func (p *listProblems) all() []string {
	if p.omitted == 0 {
		return p.messages
	}
	return append(p.messages, fmt.Sprintf("%s line %d: %d more lines from here on have problems: correct those above to see them", p.file, p.next, p.omitted))
}

func (p *listProblems) err() error {
	if len(p.messages) == 0 {
		return nil
	}
	return errors.New(strings.Join(p.all(), "\n"))
}

// checkList reports the problems of the list file at a path of the configuration.
func checkList[T any](c *checker, path, file string, format ListFormat[T]) {
	if file == "" || c.failed(path) {
		return
	}
	content, err := format.Load(c.files, file)
	var warnings []string
	switch {
	case err == nil:
		warnings, err = content.Warnings, content.Mistakes
	case errors.Is(err, watch.ErrPostponed) && content != nil:
		// There is no memory to parse the changed file now. Its previous content stays in use, so the reload need not fail.
		warnings, err = []string{err.Error()}, nil
	}
	if err != nil {
		for mistake := range strings.SplitSeq(err.Error(), "\n") {
			c.errorf(path, "%s", mistake)
		}
	}
	for _, warning := range warnings {
		c.warnf(path, "%s", warning)
	}
}
