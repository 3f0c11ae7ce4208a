package edge

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/statedir"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAStartRemovesTheTemporaryFileOfACrash(t *testing.T) {
	dir := t.TempDir()
	leftover := filepath.Join(dir, ".mqedge-123456789")
	must.Succeed(t, os.WriteFile(leftover, nil, 0o600))
	startEdge(t, fmt.Sprintf(`
admin: {bind: ""}
state_file: %s/records
listeners: {a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`, dir), Options{})
	testwait.Until(t, "the leftover is removed", func() bool {
		_, err := os.Stat(leftover)
		return errors.Is(err, fs.ErrNotExist)
	})
}

func TestStateDirectoriesHasTheDirectoryOfEachWrittenFile(t *testing.T) {
	c := &configs.Config{
		Listeners: map[string]*configs.Listener{
			"plain":   {},
			"tickets": {TLS: &configs.TLS{TicketKeysFile: "/tickets/file"}},
			"acme":    {TLS: &configs.TLS{ACME: &configs.ACME{StateDir: "/acme"}}},
		},
	}
	state := statedir.Files{Commands: "/records/file", Gossip: "/gossip/file", Hooks: map[string]string{"a": "/hooks/file", "b": ""}}
	want := []string{"/acme", "/gossip", "/hooks", "/records", "/tickets"}
	if got := stateDirectories(c, state); !slices.Equal(got, want) {
		t.Errorf("directories = %q, want %q", got, want)
	}
}
