package doctor

import (
	"fmt"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/shellword"
)

const (
	readByAll    = 0o004
	writtenByAll = 0o002
)

// files checks the permissions of keys and other trusted files, and when certificates and CRLs expire.
func files(s subject) []Finding {
	var out []Finding
	for _, n := range namedFiles(s.config) {
		f, known := s.host.Files[n.path]
		if !known {
			continue
		}
		switch {
		case f.Mode&writtenByAll != 0:
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("%s: %s is writable by all users (mode %04o)", n.key, n.path, f.Mode),
				Why: "Anyone who can change this file controls whom mqedge trusts.", Commands: []string{"chmod o-rwx " + shellword.Path(n.path)},
			})
		case n.secret && f.Mode&readByAll != 0:
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("%s: %s is readable by all users (mode %04o)", n.key, n.path, f.Mode),
				Why: "The file contains a secret. Only mqedge's user or group should be able to read it.", Commands: []string{"chmod o-rwx " + shellword.Path(n.path)},
			})
		}
		out = append(out, expiring(n.key, f, s.host.Now)...)
	}
	return append(out, clientUsages(s.config, s.host)...)
}

const minFree = 1 << 30 // bytes

// accessLog checks whether the access log can be written, and the free space.
func accessLog(s subject) []Finding {
	path, ok := logFile(s.config)
	if !ok {
		return nil
	}
	f := s.host.Folders[path]
	switch {
	case f.Err != nil:
		return []Finding{{
			Severity: Error, What: fmt.Sprintf("access_log.path: %s cannot be written: %v", path, f.Err),
			Why: "mqedge will not start without its access log. The directory must exist, and mqedge's user must be able to write to it.", Commands: []string{"ls -ld " + shellword.Path(path) + " " + shellword.Path(filepath.Dir(path)), "install -d -o mqedge " + shellword.Path(filepath.Dir(path))},
		}}
	case f.Size > 0 && (f.Free < minFree || f.Free < f.Size/20):
		return []Finding{{
			Severity: Warning, What: fmt.Sprintf("access_log.path: only %s is free on the disk that holds %s", mebibytes(f.Free), path),
			Why:      "When the disk is full, lines are lost and counted in mqedge_access_log_lines_total. Each connection adds a line of about 500 bytes.",
			Commands: []string{"df -h " + shellword.Path(filepath.Dir(path))},
		}}
	}
	return nil
}
