package configs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/fileerror"
	"github.com/mqedge/mqedge/internal/textfile"
)

// MaxFileSize is the maximum size of a configuration, in bytes.
const MaxFileSize = 4 << 20

// Check finds mistakes that depend on the rest of the program. It also runs if some values of c already have an error.
type Check func(c *Config, r Reporter)

// Reporter takes the mistakes that a [Check] finds. Its paths have the form of [Path].
type Reporter struct{ report *report }

// Errorf reports a mistake in the value at path, unless that value already has an error.
func (r Reporter) Errorf(path, format string, args ...any) {
	r.report.errorfOnce(path, format, args...)
}

// Failed reports whether any of the values, or a part of one, has an error. Such a value differs from what the operator has written, so a
// check that used it could report a mistake that does not exist.
func (r Reporter) Failed(paths ...string) bool {
	return slices.ContainsFunc(paths, r.report.failedWithin)
}

// Path returns the path of a key, such as upstreams.emqx.tries, from its steps. Names that would look like several steps are quoted.
func Path(steps ...string) string {
	path := ""
	for _, step := range steps {
		path = namePath(path, step)
	}
	return path
}

// Load reads and checks a file, also with the additional checks. The Config is nil if any problem is an error.
func Load(file string, more ...Check) (*Config, Problems) {
	return LoadWith(filecache.New(nil), NewPathChecks(), file, more...)
}

// LoadWith is Load for a running edge. It stays within the memory budget of the cache, and stores the parsed list files, CAs and CRLs in
// the cache. pathChecks comes from [NewPathChecks]. All loads of an edge share it, so that they do not pile up on a stalled disk.
func LoadWith(cache *filecache.Cache, pathChecks *diskjob.Runner, file string, more ...Check) (*Config, Problems) {
	data, err := readConfig(file)
	if err == nil {
		if err = cache.ReserveConfiguration(parseCost(data)); err != nil {
			err = fmt.Errorf("reading the file is %w", err) // err begins with "postponed for lack of memory".
		}
	}
	if err != nil {
		return nil, Problems{{File: file, Line: 1, Column: 1, Message: err.Error()}}
	}
	r := newReport(file)
	r.disk = pathChecks
	cfg := parse(r, cache, file, data, more)
	r.warnOfUnwritablePaths()
	return r.result(cfg)
}

// parseCost estimates the memory for parsing a configuration and making its routes. It depends on the number of keys and values, which
// YAML separates by spaces and commas.
func parseCost(data []byte) int64 {
	const perWord = 1 << 10 // Between 500 and 900 bytes were measured, including uncollected garbage.
	words := 0
	for line := range bytes.Lines(data) {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			words += bytes.Count(line, []byte(","))
			for word := range bytes.FieldsSeq(line) {
				if string(word) != "-" {
					words++
				}
			}
		}
	}
	return int64(words)*perWord + 4*int64(len(data))
}

// Parse is Load for text that was already read. Relative paths start from the directory of name. The text may be meant for another host, so
// Parse does not look whether the access log and similar paths can be written.
func Parse(name string, data []byte, more ...Check) (*Config, Problems) {
	r := newReport(name)
	return r.result(parse(r, filecache.New(nil), name, data, more))
}

// result returns the sorted problems, and cfg unless one of them is an error.
func (r *report) result(cfg *Config) (*Config, Problems) {
	r.problems.sort()
	if r.problems.Err() != nil {
		return nil, r.problems
	}
	return cfg, r.problems
}

// LoadAdmin returns the admin section of a file, and reports whether its address is known. Mistakes in other sections do not matter, and the
// files that they name are not checked. The name of a token file is empty if it has a mistake. The problems are only those that decoding finds.
func LoadAdmin(file string) (admin Admin, problems Problems, known bool) {
	data, err := readRegular(file, MaxFileSize)
	if err != nil {
		return Admin{}, Problems{{File: file, Line: 1, Column: 1, Message: err.Error()}}, false
	}
	r := newReport(file)
	cfg := decode(r, file, data)
	if cfg == nil {
		return Admin{}, r.problems, false
	}
	for path := range r.broken {
		switch {
		case path == "admin.token_file":
			cfg.Admin.TokenFile = ""
		case path == "admin.read_token_file":
			cfg.Admin.ReadTokenFile = ""
		case path == "admin" || strings.HasPrefix(path, "admin."):
			return Admin{}, r.problems, false
		}
	}
	return cfg.Admin, r.problems, true
}

func parse(r *report, files *filecache.Cache, name string, data []byte, more []Check) *Config {
	cfg := decode(r, name, data)
	if cfg == nil {
		return nil
	}
	c := checker{report: r, cfg: cfg, now: time.Now(), files: files}
	decoded := len(r.problems)
	c.run()
	// Drop the checker's problems that may only result from a decoding error, such as a missing key in a section that was skipped.
	r.problems = append(r.problems[:decoded], slices.DeleteFunc(r.problems[decoded:], r.isFollowOn)...)
	for _, check := range more {
		check(cfg, Reporter{r})
	}
	return cfg
}

// decode returns the values of a file, or nil if it is not a YAML document.
func decode(r *report, name string, data []byte) *Config {
	data = textfile.Decode(data)
	if r.rejectNginxOrHAProxy(data) {
		return nil
	}
	if at, message := checkText(data); message != "" {
		r.add(at, "", message, asError)
		return nil
	}
	root := r.document(data)
	if root == nil || !resolveAliases(r, root) {
		return nil
	}
	dir := filepath.Dir(name)
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	d := decoder{report: r, dir: dir, keys: schemaPaths(), defaults: knownDefaults{}}
	v := reflect.New(reflect.TypeFor[Config]()).Elem()
	v.Set(defaultOf(v.Type()))
	d.value(root, v, "", path{})
	cfg := v.Interface().(Config)
	cfg.secretReferences = d.secretReferences
	return &cfg
}

// readConfig accepts a pipe too, unlike [readRegular]. Its errors leave out the name, because each [Problem] begins with it.
func readConfig(file string) ([]byte, error) {
	data, err := textfile.ReadAtMost(file, MaxFileSize)
	switch {
	case errors.Is(err, syscall.EISDIR):
		return nil, errors.New("this is a directory: give the name of a file in it")
	case err != nil:
		return nil, fmt.Errorf("cannot read the file: %s", fileerror.Cause(err))
	}
	return data, nil
}

// document parses the single YAML document of a file, and returns its root, or nil after an error.
func (r *report) document(data []byte) *yaml.Node {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	first, err := nextDocument(decoder)
	if err == io.EOF || err == nil && isNull(first.Content[0]) {
		r.add(position{1, 1}, "", "the file contains no configuration: it needs at least listeners and upstreams", asError)
		return nil
	}
	if err != nil {
		r.addSyntaxError(data)
		return nil
	}
	second, err := nextDocument(decoder)
	if err == nil {
		r.add(position{second.Line, second.Column}, "",
			"a second YAML document begins here, but only one is allowed: remove the --- line", asError)
		return nil
	}
	if err != io.EOF {
		r.addSyntaxError(data)
		return nil
	}
	return first.Content[0]
}

// addSyntaxError reports the mistake in a file that the parser has refused.
func (r *report) addSyntaxError(data []byte) {
	at, message := newSyntaxSearch(data).explain()
	r.add(at, "", message, asError)
}

// nextDocument returns io.EOF after the last document.
func nextDocument(decoder *yaml.Decoder) (node *yaml.Node, err error) {
	// The YAML parser panics on some invalid input.
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("yaml: %v", p)
		}
	}()
	node = &yaml.Node{}
	if err := decoder.Decode(node); err != nil {
		return nil, err
	}
	return node, nil
}

func isNull(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}
