package extend

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/yamledit"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/textfile"
)

// CopySuffix is appended to a file's name to name its extended copy. The copy is in the same directory, so relative paths still work.
const CopySuffix = ".new"

// secretInComment matches a commented-out secret, such as "# password: old". The second group is the value.
var secretInComment = regexp.MustCompile(`(?i)(#.*?(?:password|token|secret)"?:[ \t]+)(.+)`)

// Output is a file to create.
type Output struct {
	Name, Content string
	Original      string // The file that it is to replace, or "".
	Difference    string // From the original, in unified format and without secrets.
}

// file is an existing configuration, with the changes that are planned for it.
type file struct {
	name, text string
	config     *configs.Config
	changes    []yamledit.Change
}

func open(name string) (*file, error) {
	config, problems := configs.Load(name)
	if err := problems.Err(); err != nil {
		return nil, err
	}
	text, err := textfile.Read(name, configs.MaxFileSize)
	return &file{name: name, text: string(text), config: config}, err
}

// addresses returns the addresses that the process listens on or connects to.
func (f *file) addresses() []string {
	all := []string{f.config.Admin.Bind}
	for _, l := range f.config.Listeners {
		all = append(all, l.Bind...)
	}
	for _, u := range f.config.Upstreams {
		for _, e := range u.Endpoints {
			all = append(all, e.Address)
		}
	}
	return all
}

// set plans a change. The value is YAML.
func (f *file) set(path []string, value, comment string) {
	f.changes = append(f.changes, yamledit.Change{Path: path, Value: value, Comment: comment})
}

func (f *file) setSection(path []string, section starter.Section) {
	f.set(path, section.Body, section.Comment)
}

func upstreamPath(name string, keys ...string) []string {
	return slices.Concat([]string{"upstreams", name}, keys)
}

// output returns the extended copy. Its difference is empty if the file already has everything.
func (f *file) output() (Output, error) {
	extended, err := yamledit.Apply(f.text, f.changes...)
	if err != nil {
		return Output{}, fmt.Errorf("%s: %w: write each value on one line, or edit the file manually", f.name, err)
	}
	copied := Output{Name: f.name + CopySuffix, Content: extended, Original: f.name}
	if extended == f.text {
		return copied, nil
	}
	before, errBefore := f.hideSecrets(f.text)
	after, errAfter := f.hideSecrets(extended)
	if errBefore != nil || errAfter != nil {
		copied.Difference = "The difference is not shown, because it may contain a secret.\n"
	} else {
		copied.Difference = string(diff.Diff(f.name, []byte(before), copied.Name, []byte(after)))
	}
	return copied, nil
}

// hideSecrets masks the secrets in values and comments. It keeps a reference such as ${PASSWORD}, which reveals nothing.
func (f *file) hideSecrets(text string) (string, error) {
	var changes []yamledit.Change
	for _, path := range yamledit.PathsOf(string(f.config.Public()), configs.Hidden) {
		written, _ := yamledit.Scalar(text, path...)
		isReference := strings.HasPrefix(written, "${") && strings.HasSuffix(written, "}") && !strings.Contains(written, ":-")
		if !isReference {
			changes = append(changes, yamledit.Change{Path: path, Value: configs.Hidden})
		}
	}
	hidden, err := yamledit.Apply(text, changes...)
	return secretInComment.ReplaceAllString(hidden, "${1}"+configs.Hidden), err
}
