package nginx

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/fileerror"
	"github.com/mqedge/mqedge/internal/textfile"
)

const (
	maxSize       = 16 << 20 // Bytes in all files together. A file counts each time that it is included.
	maxInclusions = 100_000  // Files that each include the next one twice would otherwise exhaust the memory.
	maxDepth      = 100      // Levels of nested blocks.
)

// directive is a node of the parsed configuration.
type directive struct {
	name   string
	args   []string
	file   string
	line   int
	order  int // Its position in the order in which nginx reads all files.
	parent *directive
	block  []*directive            // The children, or nil if it is not a block.
	index  map[string][]*directive // The children by name, built by the method named.

	comments     []string // The comments in a block and above it.
	readFailure  string   // Why an include could not be read, or "".
	hadVariables bool     // Its value had variables before replaceConstants ran. nginx evaluates such a value for each request.
	implied      bool     // This http or stream block was added around a file of bare servers. The real block may have more directives.

	inclusions []inclusion                  // The files whose content is in block.
	lists      []inclusion                  // Caches includedLists.
	geoCache   map[string]convert.Addresses // Caches clientsByValue, because a geo block can be long.

	// The translation sets these fields for the audit (audit.go), which then reports what each imported server loses.
	translated    bool     // This form of the directive was translated, so its note in directives.go does not apply.
	refusesListed bool     // An "if" refuses clients by this geo block, but not those that the block does not list.
	risks         []string // Reasons why mqedge may admit clients that nginx refuses.
	deferredNotes []string
	upstreams     []*directive // The upstreams that it passes clients to.
	denyLists     []*directive // The includes of the deny lists that apply to a server.
}

func (d *directive) String() string { return fmt.Sprintf("%s:%d", d.file, d.line) }

// parse reads a file and its includes, or the output of `nginx -T`. It returns a block with the content of the main file.
func parse(file string) (*directive, error) {
	r := reader{cache: map[string][]byte{}}
	data, err := r.read(file)
	if err != nil {
		return nil, err
	}
	glob := filepath.Glob
	if files, main := readDump(data); files != nil {
		r.dump, file, glob = files, main, files.glob
	} else if convert.IsPipe(file) {
		return nil, fmt.Errorf("%s is a pipe, so included files cannot be found: name the file itself, or pipe the output of `nginx -T`", file)
	}
	r.size = 0
	payload, err := crossplane.Parse(file, &crossplane.ParseOptions{
		// Other versions and modules have other directives. This package checks those that it uses.
		SkipDirectiveContextCheck: true, SkipDirectiveArgsCheck: true,
		Open:          r.open,
		Glob:          glob,
		ParseComments: true,
		LexOptions:    lexOptions(),
	})
	if err != nil && r.openErr == nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	root := &directive{file: file, line: 1, block: []*directive{}}
	if payload != nil {
		a := assembler{reader: &r, files: payload.Config, glob: glob, mapFiles: map[string][]crossplane.Config{}, totalSize: len(r.cache[file])}
		if err := a.add(root, payload.Config[0].Parsed, file); err != nil {
			return nil, err
		}
		root.restoreRejected(payload.Errors)
	}
	root.wrapFragment()
	if r.openErr != nil {
		if err := r.fatalErrors(payload, root); err != nil {
			return nil, err
		}
	}
	if r.dump == nil {
		root.findMissingDirectories(filepath.Dir(file))
	}
	return root, nil
}

// restoreRejected puts back the lines that the parser drops, such as a map entry with too many values. It omits their arguments, so that
// the audit reports a syntax error. A line whose block begins in another file is added to the root, where it concerns all servers.
func (d *directive) restoreRejected(rejected []crossplane.PayloadError) {
	for _, e := range rejected {
		p, ok := errors.AsType[*crossplane.ParseError](e.Error)
		if !ok || p.File == nil || p.Line == nil || strings.HasPrefix(p.Statement, "include") {
			continue
		}
		block := cmp.Or(d.lastBlock(p.BlockCtx, *p.File, *p.Line), d)
		name, _, _ := strings.Cut(p.Statement, " ")
		block.block = append(block.block, &directive{name: name, file: *p.File, line: *p.Line, order: block.order, parent: block})
	}
}

// lastBlock returns the last block called name that begins at or before file:line, or nil.
func (d *directive) lastBlock(name, file string, line int) (found *directive) {
	for _, child := range d.block {
		if child.name == name && child.block != nil && child.file == file && child.line <= line {
			found = child
		}
		found = cmp.Or(child.lastBlock(name, file, line), found)
	}
	return found
}

var escapes = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\t`, "\t", `\r`, "\r", `\n`, "\n")

// unescape processes backslashes like nginx, which the parser does not do.
func unescape(s string) string { return escapes.Replace(s) }

func lexOptions() crossplane.LexOptions {
	return crossplane.LexOptions{Lexers: []crossplane.RegisterLexer{(&crossplane.Lua{}).RegisterLexer()}}
}

var errUnreadable = errors.New("cannot read the file")

// reader opens and caches files for the parser. It checks that their blocks are well formed.
type reader struct {
	dump    dump // The output of `nginx -T`, or nil to read from disk.
	cache   map[string][]byte
	size    int64
	openErr error // All errors of open, joined.

	// The errors that wrap errUnreadable. The parser passes on only their text.
	unreadableTexts []string
}

func (r *reader) open(file string) (io.ReadCloser, error) {
	data, known := r.cache[file]
	if !known {
		var err error
		data, err = r.read(file)
		if err == nil {
			err = wellFormed(file, data)
		}
		if err != nil {
			r.openErr = errors.Join(r.openErr, err)
			if errors.Is(err, errUnreadable) {
				r.unreadableTexts = append(r.unreadableTexts, err.Error())
			}
			return nil, err
		}
		r.cache[file] = data
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// fatalErrors returns the errors of open, each with the position of its include. The parser's errors have that position, and are matched
// by text. An unreadable optional file, such as mime.types, is not fatal: its include gets a readFailure instead.
func (r *reader) fatalErrors(payload *crossplane.Payload, root *directive) error {
	var errs []error
	anyFromInclude := false
	if payload != nil {
		openErrors := strings.Split(r.openErr.Error(), "\n")
		for _, e := range payload.Errors {
			p, ok := errors.AsType[*crossplane.ParseError](e.Error)
			if !ok || p.File == nil || p.Line == nil || !slices.Contains(openErrors, p.What) {
				continue
			}
			anyFromInclude = true
			unreadable := slices.Contains(r.unreadableTexts, p.What)
			if include := root.includeOf(p.What, *p.File, *p.Line); include != nil && unreadable && include.isOptionalInclude() {
				include.readFailure = p.What
				include.assumeStockContent()
				continue
			}
			remedy := ""
			if unreadable {
				remedy = ": " + copyRemedy
			}
			errs = append(errs, fmt.Errorf("%s:%d: include: %s%s", *p.File, *p.Line, p.What, remedy))
		}
	}
	if !anyFromInclude { // The main file failed.
		return r.openErr
	}
	return errors.Join(errs...)
}

// concernsMQTT reports whether a block in http proxies gRPC, or WebSockets that may carry MQTT.
func (d *directive) concernsMQTT() bool {
	return d.name == "grpc_pass" || d.name == "location" && passesUpgrades(d) || slices.ContainsFunc(d.block, (*directive).concernsMQTT)
}

// includeOf returns the include at file and line whose base name occurs in errorText, or nil.
func (d *directive) includeOf(errorText, file string, line int) *directive {
	for _, child := range d.block {
		if child.name == "include" && child.file == file && child.line == line && strings.Contains(errorText, filepath.Base(child.args[0])) {
			return child
		}
		if found := child.includeOf(errorText, file, line); found != nil {
			return found
		}
	}
	return nil
}

// isOptionalInclude reports whether the import can go on without an included file: it is a stock file such as mime.types, or it is in a
// part of http without MQTT or gRPC. In the second case, the audit still leaves out the servers that it applies to.
func (d *directive) isOptionalInclude() bool {
	if d.includesStockFile() {
		return true
	}
	var around *directive // The enclosing server, or else http.
	for at := d.parent; at != nil; at = at.parent {
		if around == nil && (at.name == "server" || at.name == "http") {
			around = at
		}
		if at.name == "http" {
			return !around.concernsMQTT()
		}
	}
	return false
}

func (r *reader) read(file string) ([]byte, error) {
	if r.dump != nil {
		data, err := r.dump.read(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w: %w", file, errUnreadable, err)
		}
		return data, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", file, errUnreadable, fileerror.Cause(err))
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxSize+1-r.size))
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", file, errUnreadable, fileerror.Cause(err))
	}
	if r.size += int64(len(data)); r.size > maxSize {
		return nil, fmt.Errorf("%s: with this file the configuration exceeds the maximum of %d MiB", file, maxSize>>20)
	}
	return convert.Text(data), nil
}

// wellFormed finds text that is not a tree of directives. The parser misinterprets some of it.
func wellFormed(file string, data []byte) error {
	tokens := crossplane.LexWithOptions(bytes.NewReader(data), lexOptions())
	defer func() {
		for range tokens { // Drain the channel, so that the lexer's goroutine ends.
		}
	}()
	depth, words, line := 0, 0, 1
	for t := range tokens {
		line = t.Line
		failed := func(format string, args ...any) error {
			return fmt.Errorf("%s:%d: this is not an nginx configuration: %s", file, line, fmt.Sprintf(format, args...))
		}
		if t.Error != nil {
			if p, ok := errors.AsType[*crossplane.ParseError](t.Error); ok {
				if p.Line != nil {
					line = *p.Line
				}
				return failed("%s", p.What)
			}
			return failed("%v", t.Error)
		}
		switch {
		case t.IsQuoted:
			words++
		case strings.HasPrefix(t.Value, "#"):
		case words == 0 && strings.ContainsRune(t.Value, 0):
			return failed("it %s", textfile.HasNUL)
		case t.Value == ";" || t.Value == "{":
			if words == 0 {
				return failed("unexpected %q", t.Value)
			}
			words = 0
			if t.Value == "{" {
				if depth++; depth > maxDepth {
					return failed("blocks are nested more than %d deep", maxDepth)
				}
			}
		case t.Value == "}":
			if words > 0 {
				return failed(`unexpected "}" where ";" is missing`)
			}
			depth--
		default:
			words++
		}
	}
	if words > 0 || depth > 0 {
		return fmt.Errorf("%s:%d: this is not an nginx configuration: the file ends in the middle of a directive or block", file, line)
	}
	return nil
}
