package configs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/diskjob"
)

// Problem is a mistake in a file, with its place, its key and a remedy.
type Problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`   // from 1
	Column  int    `json:"column"` // from 1, in characters
	Path    string `json:"path"`   // "" if it is about the whole file
	Message string `json:"message"`
	Warning bool   `json:"warning"` // the file can be used nevertheless
}

// String returns FILE:LINE:COL: path.to.key: message.
func (p Problem) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:%d:%d: ", p.File, p.Line, p.Column)
	if p.Warning {
		b.WriteString("warning: ")
	}
	if p.Path != "" {
		b.WriteString(p.Path + ": ")
	}
	b.WriteString(p.Message)
	return b.String()
}

// Problems are all problems of a file, ordered by their place.
type Problems []Problem

// Err returns the errors among them as one error with a line for each, or nil if there are only warnings.
func (ps Problems) Err() error {
	var lines []string
	for _, p := range ps {
		if !p.Warning {
			lines = append(lines, p.String())
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return errors.New(strings.Join(lines, "\n"))
}

func (ps Problems) sort() {
	slices.SortStableFunc(ps, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column), cmp.Compare(a.Path, b.Path))
	})
}

type position struct{ line, column int }

// report collects problems, and the position of each key in the file.
type report struct {
	file      string
	problems  Problems
	broken    map[string]bool     // paths with an error
	unread    map[string]bool     // paths of which something was skipped because of an error
	duplicate bool                // a key is written twice, so it is not known which value is meant
	at        map[string]position // by path; for a section or list the position of its key
	uses      []FileUse
	disk      *diskjob.Runner // It looks at the paths that mqedge writes to.
}

func newReport(file string) *report {
	return &report{file: file, broken: map[string]bool{}, unread: map[string]bool{}, at: map[string]position{}, disk: NewPathChecks()}
}

// The values for the last argument of [report.add].
const (
	asError   = false
	asWarning = true
)

func (r *report) add(at position, path, message string, warning bool) {
	r.problems = append(r.problems, Problem{
		File: r.file, Line: at.line, Column: at.column, Path: path, Message: message, Warning: warning,
	})
	if !warning {
		r.broken[path] = true
	}
}

// errorf reports a mistake in the value at path, or its absence. The position of a missing value is that of the nearest section.
func (r *report) errorf(path, format string, args ...any) {
	at, path := r.place(path)
	r.add(at, path, fmt.Sprintf(format, args...), asError)
}

// errorfOnce is errorf unless there is already an error for the value.
func (r *report) errorfOnce(path, format string, args ...any) {
	if !r.failed(path) {
		r.errorf(path, format, args...)
	}
}

// warnf is errorf for a mistake with which the file can still be used.
func (r *report) warnf(path, format string, args ...any) {
	at, path := r.place(path)
	r.add(at, path, fmt.Sprintf(format, args...), asWarning)
}

// failed reports whether there is an error for path, so that its value must not be used.
func (r *report) failed(path string) bool {
	_, shown := r.place(path)
	return r.broken[path] || r.broken[shown]
}

// failedWithin is like failed, but also counts the errors of the keys and items below path.
func (r *report) failedWithin(path string) bool {
	for broken := range r.broken {
		if strings.HasPrefix(broken, path+".") || strings.HasPrefix(broken, path+"[") {
			return true
		}
	}
	return r.failed(path)
}

// place returns the position of path, and the path as written: a list of one item without brackets has no index.
func (r *report) place(path string) (position, string) {
	shown := path
	for {
		if at, ok := r.at[path]; ok {
			return at, shown
		}
		cut := strings.LastIndexAny(path, ".[")
		if cut < 0 {
			return position{1, 1}, shown
		}
		if path[cut] == '[' && path == shown {
			shown = path[:cut]
		}
		path = path[:cut]
	}
}

// isFollowOn reports whether a problem of the checker may only be there because a part of the file was skipped.
func (r *report) isFollowOn(p Problem) bool {
	for i, c := range p.Path {
		if (c == '.' || c == '[') && r.unread[p.Path[:i]] {
			return true
		}
	}
	return r.unread[p.Path] || p.Warning && r.duplicate
}
