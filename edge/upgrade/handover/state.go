package handover

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

// format changes if older or newer processes cannot use the state. New keys do not change it.
const format = 1

// State is the handover state of one upgrade. It is not safe for concurrent use.
type State struct {
	header
	root  node
	owned []*os.File // the files that Close closes
}

// header has the keys of the document that belong to no component.
type header struct {
	Format  int      `json:"format"`
	Version string   `json:"version"`
	Sockets []Socket `json:"sockets"`

	Connections int `json:"connections,omitempty"` // How many were open when the upgrade began.
}

// Socket is a socket that the next process inherits.
type Socket struct {
	Role string   `json:"role"`
	Key  string   `json:"key"` // identifies it among the sockets with that role
	File *os.File `json:"-"`
}

// New returns an empty state for a process of this version. The caller must call [State.Close].
func New(version string) *State {
	return &State{Format: format, Version: version}
}

// Decode returns the state that the previous process has encoded. The caller keeps the ownership of the files.
func Decode(data []byte, files []*os.File) (*State, error) {
	s := &State{root: node{value: data}}
	if err := json.Unmarshal(data, &s.header); err != nil {
		return nil, fmt.Errorf("cannot decode the state of the previous process: %w; restart mqedge instead", err)
	}
	if s.Format != format {
		return nil, fmt.Errorf("the previous process uses format %d for upgrades, this one %d: restart mqedge instead", s.Format, format)
	}
	if len(s.Sockets) != len(files) {
		return nil, fmt.Errorf("the previous process lists %d sockets but passed %d", len(s.Sockets), len(files))
	}
	for i, f := range files {
		s.Sockets[i].File = f
	}
	return s, nil
}

// Encode returns the document and the files that go with it.
func (s *State) Encode() ([]byte, []*os.File, error) {
	if err := s.Put(s.header); err != nil {
		return nil, nil, err
	}
	var files []*os.File
	for _, socket := range s.Sockets {
		files = append(files, socket.File)
	}
	return s.root.appendTo(nil), files, nil
}

// Put encodes a value as JSON and stores it at a path of object keys. An object is merged with the object that is already there,
// so that several components can share one. An empty [json.RawMessage] is left out.
func (s *State) Put(value any, path ...string) error {
	if raw, ok := value.(json.RawMessage); ok && len(raw) == 0 {
		return nil
	}
	data, err := json.Marshal(value)
	if err == nil {
		err = s.root.put(data, path)
	}
	return atPath(path, err)
}

// Get decodes the value at a path. If there is none, it leaves into unchanged and returns false.
func (s *State) Get(into any, path ...string) (found bool, err error) {
	n, err := s.root.find(path)
	if n == nil {
		return false, atPath(path, err)
	}
	return true, atPath(path, json.Unmarshal(n.encoded(), into))
}

// Keys returns the sorted keys of the object at a path, or none if nothing is there.
func (s *State) Keys(path ...string) ([]string, error) {
	n, err := s.root.find(path)
	if n != nil {
		err = n.expand()
	}
	if n == nil || err != nil {
		return nil, atPath(path, err)
	}
	return n.keys(), nil
}

// AddSocket adds a socket, and takes ownership of its file.
func (s *State) AddSocket(socket Socket) {
	s.ShareSocket(socket)
	s.owned = append(s.owned, socket.File)
}

// ShareSocket adds a socket whose file the caller keeps.
func (s *State) ShareSocket(socket Socket) { s.Sockets = append(s.Sockets, socket) }

// Close closes the files that were given to [State.AddSocket]. It may be called more than once.
func (s *State) Close() {
	for _, f := range s.owned {
		f.Close()
	}
	s.owned = nil
}

func atPath(path []string, err error) error {
	if err == nil || len(path) == 0 {
		return err
	}
	return fmt.Errorf("key %s: %w", strings.Join(path, "."), err)
}
