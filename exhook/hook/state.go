package hook

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/atomicfile"
	"github.com/mqedge/mqedge/internal/fileerror"
)

const (
	stateFormat  = 1
	maxStateSize = 32 << 20 // bytes
)

// State is what mqedge saves in its state file: the lists of hooks, and the EMQX nodes. A node asks for its list of hooks with
// OnProviderLoaded. EMQX up to 5.8 does not repeat that call when mqedge restarts, so mqedge has to remember it.
type State struct {
	Versions map[Version]Answers
	Nodes    Nodes
}

// Answers are the lists of hooks for answering OnProviderLoaded in one version of ExHook.
type Answers struct {
	Merged []Spec `json:"merged"` // the union of the hooks that the hook servers have registered
	Known  []Spec `json:"known"`  // the list that EMQX was last sent
}

// StateError names an unusable state file and the remedy.
type StateError struct {
	File   string
	Err    error
	Remedy string
}

func (e *StateError) Error() string {
	return fmt.Sprintf("state file %s: %v: %s", e.File, e.Err, e.Remedy)
}

func (e *StateError) Unwrap() error { return e.Err }

// stateFile is the format of the file.
type stateFile struct {
	Format   int                `json:"format"`
	Versions map[string]Answers `json:"versions"`
	Nodes    []stateNode        `json:"nodes"`
	// Ingress is only read. Stored files may have the entries for the v3 hook message.ingress here, instead of under Versions.
	Ingress Answers `json:"ingress,omitzero"`
	// Unloaded has the nodes that have unloaded their hooks, and Nodes has the others.
	Unloaded []stateNode `json:"unloaded,omitempty"`
}

// stateNode is an EMQX node in the file. [Loaded] describes the fields.
type stateNode struct {
	Version string     `json:"version"`
	Node    string     `json:"node"` // For human readers. ParseState takes the name from Request.
	Request []byte     `json:"request"`
	Problem string     `json:"problem,omitempty"`
	Since   time.Time  `json:"since,omitzero"`
	Source  netip.Addr `json:"source,omitzero"`
	Hooks   []Spec     `json:"hooks,omitempty"`
	Stopped bool       `json:"stopped,omitempty"`
}

// LoadState reads a state file. A missing file is an empty state. Other errors are *StateError and also return an empty
// state, so callers may log them and continue.
func LoadState(file string) (State, error) {
	data, err := readState(file)
	if errors.Is(err, fs.ErrNotExist) {
		return State{}, nil
	}
	if err != nil {
		return State{}, &StateError{file, fileerror.Cause(err), "give mqedge's user permission to read it"}
	}
	s, err := ParseState(data)
	if err != nil {
		return State{}, &StateError{file, err, "remove it; mqedge recreates it when a hook server answers OnProviderLoaded"}
	}
	return s, nil
}

// Save replaces the file atomically. Errors are *StateError.
func (s State) Save(file string) error {
	data, err := s.Encode()
	if err != nil {
		return &StateError{file, err, "report this as a bug"}
	}
	if len(data) >= maxStateSize {
		return &StateError{file, fmt.Errorf("%d bytes exceed the maximum of %d", len(data), maxStateSize), "register fewer topic filters"}
	}
	if err := atomicfile.Write(file, append(data, '\n')); err != nil {
		return &StateError{file, fileerror.Cause(err), "put it in a directory that mqedge's user can write to; in a container, mount the directory, not the file"}
	}
	return nil
}

// Encode returns the content of the state file.
func (s State) Encode() ([]byte, error) {
	f := stateFile{Format: stateFormat, Versions: map[string]Answers{}, Nodes: []stateNode{}}
	for v, a := range s.Versions {
		f.Versions[v.String()] = a
	}
	for _, n := range s.Nodes.all {
		list := &f.Nodes
		if n.Unloaded {
			list = &f.Unloaded
		}
		*list = append(*list, stateNode{n.Version.String(), n.Broker.Node, n.Request, n.Problem, n.Since, n.Source, n.Hooks, n.Stopped})
	}
	return json.MarshalIndent(f, "", " ")
}

func readState(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxStateSize+1))
}

// ParseState parses the result of Encode.
func ParseState(data []byte) (State, error) {
	if len(data) > maxStateSize {
		return State{}, fmt.Errorf("the file exceeds the maximum of %d bytes", maxStateSize)
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return State{}, errors.New("empty")
	}
	var f stateFile
	if err := json.Unmarshal(data, &f); err != nil {
		return State{}, err
	}
	if f.Format != stateFormat {
		return State{}, fmt.Errorf("the file has format %d, but this version reads format %d", f.Format, stateFormat)
	}
	s := State{Versions: map[Version]Answers{}}
	for name, a := range f.Versions {
		v, ok := ParseVersion(name)
		if !ok {
			return State{}, fmt.Errorf("%q is not a version of the ExHook protocol", name)
		}
		if v == V3 {
			a.Merged, a.Known = append(a.Merged, f.Ingress.Merged...), append(a.Known, f.Ingress.Known...)
		}
		var err error
		if a.Merged, err = canonical(v, a.Merged); err == nil {
			a.Known, err = canonical(v, a.Known)
		}
		if err != nil {
			return State{}, err
		}
		s.Versions[v] = a
	}
	for i, n := range slices.Concat(f.Nodes, f.Unloaded) {
		v, known := ParseVersion(n.Version)
		b, ok := ParseLoaded(n.Request)
		if !known || !ok {
			return State{}, fmt.Errorf("nodes[%d] is not a valid OnProviderLoaded request", i)
		}
		hooks, _ := Merge(v, []Answer{{Specs: n.Hooks}}) // This skips the names that only a later version of mqedge knows.
		s.Nodes.Put(Loaded{
			Version: v, Broker: b, Request: n.Request, Problem: n.Problem, Since: n.Since, Source: n.Source, Hooks: hooks,
			Unloaded: i >= len(f.Nodes), Stopped: n.Stopped,
		})
	}
	return s, nil
}

// canonical returns specs in the form of Merge, or an error if any is invalid.
func canonical(v Version, specs []Spec) ([]Spec, error) {
	specs, warnings := Merge(v, []Answer{{Specs: specs}})
	if len(warnings) > 0 {
		return nil, fmt.Errorf("%q: %s", warnings[0].Hook, warnings[0].Text)
	}
	return specs, nil
}
