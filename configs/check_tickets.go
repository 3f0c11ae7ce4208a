package configs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/mqedge/mqedge/certs"
)

// checkTicketKeys checks a file of secrets for session tickets. If it does not exist, mqedge creates it, but its directory must exist.
func (c *checker) checkTicketKeys(file, path string) {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(filepath.Dir(file)); err != nil {
			c.errorf(path, "cannot create %s, because its directory does not exist: create the directory, or correct the path", file)
		}
		return
	}
	if err := certs.CheckTicketKeys(file); err != nil {
		c.errorf(path, "%v", err)
	}
}
