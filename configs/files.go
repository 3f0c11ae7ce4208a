package configs

import (
	"path/filepath"
	"reflect"
	"strings"
)

// Use is what mqedge does with a file.
type Use int

const (
	Reads    Use = iota // mqedge reads the file. A missing ticket_keys_file is created first.
	Appends             // mqedge appends to the file, and creates it if necessary.
	Replaces            // mqedge renames a new file over it, so the directory must be writable.
	Fills               // mqedge writes files into this directory, and creates it if necessary.
	Connects            // The path is a socket.
)

// FileUse is a path that a configuration names.
type FileUse struct {
	Key, Path string
	Use       Use
}

// Files returns the paths in a valid configuration file, including those in ${file:…}, so that `mqedge doctor` can check their permissions.
// It omits paths with ${VAR:-default}, because the systemd service may have a different environment than this process.
func Files(file string) []FileUse {
	data, err := readRegular(file, MaxFileSize)
	if err != nil {
		return nil
	}
	r := newReport(file)
	c := decode(r, file, data)
	if c == nil || c.Gossip == nil || c.Gossip.Docker == nil {
		return r.uses
	}
	if socket := strings.TrimPrefix(c.Gossip.Docker.Socket, "unix://"); filepath.IsAbs(socket) {
		return append(r.uses, FileUse{Key: "gossip.docker.socket", Path: socket, Use: Connects})
	}
	return r.uses
}

// recordFiles records the files that the decoded value v names or was read from. text is the value before ${…} was expanded.
func (d *decoder) recordFiles(text string, v reflect.Value, tag reflect.StructTag, p path) {
	for _, file := range d.insertedFiles {
		d.uses = append(d.uses, FileUse{Key: p.text, Path: file, Use: Reads})
	}
	d.insertedFiles = nil
	kind := tag.Get("kind")
	isPath := (kind == "file" || kind == "log") && filepath.IsAbs(v.String())
	hasVariableDefault := strings.Contains(text, ":-")
	if !isPath || hasVariableDefault {
		return
	}
	use := Reads
	switch {
	case kind == "log":
		use = Appends
	case strings.HasSuffix(p.schema, "state_file"):
		use = Replaces
	case strings.HasSuffix(p.schema, "state_dir"):
		use = Fills
	}
	d.uses = append(d.uses, FileUse{Key: p.text, Path: v.String(), Use: use})
}
