package configs

import (
	"path/filepath"
	"reflect"
	"strings"
)

// Use is what mqedge does with a file.
type Use int

const (
	Reads    Use = iota // It creates the file if that may be missing.
	Appends             // It creates the file if that is missing.
	Replaces            // It renames a new file in the same directory.
	Fills               // The path is a directory, which it creates if that is missing.
	Connects            // The path is a socket.
)

// FileUse is a path that a configuration names.
type FileUse struct {
	Key, Path string
	Use       Use
}

// Files returns the paths in a valid configuration file, including those in ${file:…}. It omits paths with ${VAR:-default}, because a
// service has other variables than the caller.
func Files(file string) []FileUse {
	data, err := readRegular(file, maxFileSize)
	if err != nil {
		return nil
	}
	r := newReport(file)
	c := decode(r, file, data)
	if c == nil || c.Gossip == nil || c.Gossip.Docker == nil {
		return r.uses
	}
	if socket := strings.TrimPrefix(c.Gossip.Docker.Socket, "unix://"); filepath.IsAbs(socket) {
		return append(r.uses, FileUse{"gossip.docker.socket", socket, Connects})
	}
	return r.uses
}

// recordFiles records the files of a value that has just been decoded from the text.
func (d *decoder) recordFiles(text string, v reflect.Value, tag reflect.StructTag, p path) {
	for _, file := range d.inserted {
		d.uses = append(d.uses, FileUse{p.text, file, Reads})
	}
	d.inserted = nil
	kind := tag.Get("kind")
	isPath := (kind == "file" || kind == "log") && filepath.IsAbs(v.String())
	if !isPath || strings.Contains(text, ":-") {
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
	d.uses = append(d.uses, FileUse{p.text, v.String(), use})
}
