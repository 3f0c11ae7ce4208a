package convert

import (
	"os"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// NoteOversizedFiles adds a note for each file of a listener's TLS settings that is too large for mqedge.
func (d *Draft) NoteOversizedFiles(at Place, t *configs.TLS) {
	files := []string{t.ClientCAFile, t.ClientCRLFile}
	for _, c := range t.Certificates {
		files = append(files, c.CertFile, c.KeyFile)
	}
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Size() > certs.MaxFileSize {
			d.Stricter(at, "%s exceeds the maximum of %d MiB, so mqedge cannot start with it: check the path", Quote(file), certs.MaxFileSize>>20)
		}
	}
}
