package nginx

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	crossplane "github.com/nginxinc/nginx-go-crossplane"
)

// inclusion is what one file has added to a block. The include itself is no longer in that block.
type inclusion struct {
	by      *directive
	file    string
	content []*directive
}

// assembler builds one tree of directives from parsed files. The parser can do that too, but it forgets the includes, and does not read
// those in map and geo.
type assembler struct {
	*reader
	files []crossplane.Config // The first is the main file.
	glob  func(pattern string) ([]string, error)

	mapFiles map[string][]crossplane.Config // The parsed files that a map or geo includes, by name.

	inclusions, totalSize int // The number and the bytes of the files that were added, with all repetitions.

	order     int      // The running number of the last directive.
	including []string // The files that are being added.
	above     []string // The comments since the last block.
}

// add appends the directives of a file to a block. It fails if the includes exceed a limit.
func (a *assembler) add(block *directive, parsed crossplane.Directives, file string) error {
	for _, p := range parsed {
		if p.Comment != nil {
			a.above, block.comments = append(a.above, *p.Comment), append(block.comments, *p.Comment)
			continue
		}
		a.order++
		d := &directive{name: p.Directive, file: file, line: p.Line, order: a.order, parent: block}
		for _, arg := range p.Args {
			d.args = append(d.args, unescape(arg))
		}
		if files := a.filesOf(d, p.Includes); files != nil {
			if err := a.include(d, files); err != nil {
				return err
			}
			continue
		}
		if p.Block != nil {
			d.block = []*directive{}
			d.comments, a.above = a.above, nil
			if err := a.add(d, p.Block, file); err != nil {
				return err
			}
			a.above = nil
		}
		block.block = append(block.block, d)
	}
	return nil
}

func (a *assembler) include(d *directive, files []crossplane.Config) error {
	block := d.parent
	for _, f := range files {
		if err := a.count(f.File); err != nil {
			return fmt.Errorf("%s: include: %w, counting a file each time that it is included: include files less often, or import "+
				"without a large blocklist, and name its addresses in deny_file afterwards", d, err)
		}
		first := len(block.block)
		a.including = append(a.including, f.File)
		if err := a.add(block, f.Parsed, f.File); err != nil {
			return err
		}
		a.including = a.including[:len(a.including)-1]
		block.inclusions = append(block.inclusions, inclusion{d, f.File, slices.Clone(block.block[first:])})
	}
	return nil
}

// count adds an included file to the totals, and fails if one of them exceeds its limit.
func (a *assembler) count(file string) error {
	if a.inclusions++; a.inclusions > maxInclusions {
		return fmt.Errorf("the configuration exceeds the maximum of %d included files", maxInclusions)
	}
	if a.totalSize += len(a.cache[file]); a.totalSize > maxSize {
		return fmt.Errorf("the configuration exceeds the maximum of %d MiB", maxSize>>20)
	}
	return nil
}

// filesOf returns the files that a directive includes. indices are the positions in a.files of the files that the parser has read for it.
func (a *assembler) filesOf(d *directive, indices []int) (files []crossplane.Config) {
	for _, i := range indices {
		files = append(files, a.files[i])
	}
	if d.name != "include" || len(d.args) != 1 || !d.parent.isVariableBlock() {
		return files
	}
	files, err := a.readMapIncludes(d.args[0])
	if err != nil {
		d.readFailure = err.Error()
	}
	return files
}

// readMapIncludes parses the files that a map or geo includes.
func (a *assembler) readMapIncludes(path string) (files []crossplane.Config, err error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(a.files[0].File), path)
	}
	names := []string{path}
	if isPattern(path) {
		if names, err = a.glob(path); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	for _, name := range names {
		parsed, err := a.readMapInclude(name)
		if err != nil {
			return nil, err
		}
		files = append(files, parsed...)
	}
	return files, nil
}

func (a *assembler) readMapInclude(file string) ([]crossplane.Config, error) {
	if slices.Contains(a.including, file) {
		return nil, fmt.Errorf("%s: the file includes itself", file)
	}
	if parsed, known := a.mapFiles[file]; known {
		return parsed, nil
	}
	data, err := a.read(file)
	if err != nil {
		return nil, err
	}
	if err := wellFormed(file, data); err != nil {
		return nil, err
	}
	payload, err := crossplane.Parse(file, &crossplane.ParseOptions{
		SingleFile: true, StopParsingOnError: true, SkipDirectiveContextCheck: true, SkipDirectiveArgsCheck: true,
		Open: func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil },
	})
	if err != nil {
		return nil, err
	}
	a.cache[file], a.mapFiles[file] = data, payload.Config
	return payload.Config, nil
}
