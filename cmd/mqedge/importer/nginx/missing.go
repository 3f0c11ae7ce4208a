package nginx

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/fileerror"
)

// copyRemedy says what to do about an included file or directory that cannot be read.
const copyRemedy = "copy it to this host, or import the output of `nginx -T` from the original host"

func isPattern(path string) bool { return strings.ContainsAny(path, "*?[") }

func (d *directive) includesPattern() bool {
	return d.name == "include" && len(d.args) == 1 && isPattern(d.args[0])
}

// findMissingDirectories marks the includes whose pattern names a directory that cannot be read. nginx accepts that, but here it usually
// means that the file was copied without its rules and servers.
func (d *directive) findMissingDirectories(base string) {
	if d.name == "events" || d.name == "mail" { // Nothing in them is imported.
		return
	}
	for _, child := range d.block {
		child.findMissingDirectories(base)
	}
	if !d.includesPattern() || d.readFailure != "" {
		return
	}
	dir := filepath.Dir(d.args[0])
	if d.isTopLevel() && strings.HasPrefix(filepath.Base(dir), "modules") { // Its files only load modules.
		return
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(base, dir)
	}
	if err := checkDirectories(dir); err != nil {
		d.readFailure = err.Error()
	}
}

func (d *directive) isTopLevel() bool { return d.parent.parent == nil }

// checkDirectories returns an error if a directory cannot be read. For a pattern, it checks the matching directories and their parents.
func checkDirectories(path string) error {
	if !isPattern(path) {
		return checkDirectory(path)
	}
	matches, _ := filepath.Glob(path) // The parser has checked the pattern.
	for _, match := range matches {
		if info, err := os.Stat(match); err == nil && !info.IsDir() {
			continue
		}
		if err := checkDirectory(match); err != nil {
			return err
		}
	}
	return checkDirectories(filepath.Dir(path))
}

func checkDirectory(dir string) error {
	if _, err := os.ReadDir(dir); err != nil {
		return fmt.Errorf("%s: cannot read the directory: %w", convert.Quote(dir), fileerror.Cause(err))
	}
	return nil
}

// noteUnread adds a note for each unreadable include that may contain further servers, unless a note already warns that it may contain
// access rules. It must be called after the import of all servers.
func (im *importer) noteUnread(block *directive) {
	for _, d := range block.block {
		im.noteUnread(d)
		// A single file counts only directly in http. Within a server, it is usually a snippet for a web site.
		mayHaveServers := d.includesPattern() && !block.isVariableBlock() || block.name == "http"
		if d.readFailure != "" && mayHaveServers && !d.includesStockFile() && !im.isNotedAsLooser(d) {
			im.noteStricter(d, "%s, so whatever it serves is left out: %s", d.readFailure, copyRemedy)
		}
	}
}

func (im *importer) isNotedAsLooser(d *directive) bool {
	return slices.ContainsFunc(im.Notes(), func(n convert.Note) bool {
		return n.Severity == convert.Looser && n.File == d.file && n.Line == d.line
	})
}
