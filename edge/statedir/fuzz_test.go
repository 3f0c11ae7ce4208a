package statedir

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzOwnerFile checks that a process gets a name, whatever the owner file has.
func FuzzOwnerFile(f *testing.F) {
	self := owner{ID: "a", ConfigFile: "/etc/mqedge.yaml", Listeners: []string{":1883"}, Files: Files{Hooks: map[string]string{"a": "/b"}}}
	f.Add(must.Value(json.Marshal(self))(f))
	dir := f.TempDir()
	testfuzz.Fuzz(f, func(t *testing.T, content []byte) {
		write(t, filepath.Join(dir, "mqedge.yaml.owner"), string(content))
		c := &claim{dir: dir, name: "mqedge.yaml"}
		c.takeName(self)
		if c.file == nil {
			t.Fatalf("%s has no owner file", c.prefix)
		}
		c.file.Close()
	})
}
