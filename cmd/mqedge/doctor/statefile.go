package doctor

import (
	"fmt"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/shellword"
)

// anyConfigFile suffices for StatePath, because the state file's directory does not depend on it.
const anyConfigFile = ""

func hasStateFile(s subject) bool { return s.config != nil && s.config.StatePath(anyConfigFile) != "" }

// stateFile checks the directory of the state file, because the file is replaced and not written in place.
func stateFile(s subject) []Finding {
	dir := filepath.Dir(s.config.StatePath(anyConfigFile))
	err := s.host.Folders[dir].Err
	if err == nil {
		return nil
	}
	return []Finding{{
		Severity: Error, What: fmt.Sprintf("state_file: the directory %s cannot be written: %v", dir, err),
		Why:      "A restart would forget drains, shares and blocks. mqedge's user needs to create files there.",
		Commands: []string{"install -d -o mqedge -m 750 " + shellword.Path(dir)},
	}}
}
