package doctor

import (
	"fmt"
	"path/filepath"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/shellword"
)

// chosenStateDirectory returns the directory that the operator has chosen for the commands, or "". Without a choice, mqedge finds a
// directory that its own user can write to, which doctor's user cannot judge.
func chosenStateDirectory(c *configs.Config) string {
	if file := c.ExplicitStateFile(); file != "" {
		return filepath.Dir(file)
	}
	return configs.StateDirectory()
}

func hasStateFile(s subject) bool { return s.config != nil && chosenStateDirectory(s.config) != "" }

// stateFile checks the directory of the state file, because the file is replaced and not written in place.
func stateFile(s subject) []Finding {
	dir := chosenStateDirectory(s.config)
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
