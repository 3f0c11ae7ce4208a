package doctor

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/configs"
)

// namedFile is a file that a key of the configuration names.
type namedFile struct {
	key, path string
	secret    bool
}

func namedFiles(c *configs.Config) []namedFile {
	if c == nil {
		return nil
	}
	var out []namedFile
	add := func(key, path string, secret bool) {
		if path != "" && !slices.ContainsFunc(out, func(f namedFile) bool { return f.path == path }) {
			out = append(out, namedFile{key: key, path: path, secret: secret})
		}
	}
	add("admin.token_file", c.Admin.TokenFile, true)
	add("admin.read_token_file", c.Admin.ReadTokenFile, true)
	if c.Gossip != nil {
		add("gossip.key_file", c.Gossip.KeyFile, true)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		add("listeners."+name+".allow_file", c.Listeners[name].AllowFile, false)
		add("listeners."+name+".deny_file", c.Listeners[name].DenyFile, false)
		for i, r := range c.Listeners[name].Routes {
			for key, path := range r.Files() {
				add(fmt.Sprintf("listeners.%s.routes[%d].%s", name, i, key), path, false)
			}
		}
		t, at := c.Listeners[name].TLS, "listeners."+name+".tls."
		if t == nil {
			continue
		}
		for i, pair := range t.Certificates {
			add(fmt.Sprintf("%scertificates[%d].key_file", at, i), pair.KeyFile, true)
			add(fmt.Sprintf("%scertificates[%d].cert_file", at, i), pair.CertFile, false)
		}
		add(at+"ticket_keys_file", t.TicketKeysFile, true)
		add(at+"client_ca_file", t.ClientCAFile, false)
		add(at+"client_crl_file", t.ClientCRLFile, false)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		t, at := c.Upstreams[name].TLS, "upstreams."+name+".tls."
		if t == nil {
			continue
		}
		add(at+"key_file", t.KeyFile, true)
		add(at+"cert_file", t.CertFile, false)
		add(at+"ca_file", t.CAFile, false)
	}
	return out
}

// logFile returns the file of the access log, if there is one.
func logFile(c *configs.Config) (path string, ok bool) {
	if c == nil || c.AccessLog.Path == "" || c.AccessLog.Path == "-" {
		return "", false
	}
	return c.AccessLog.Path, true
}

// readFiles reads the properties of the files in the configuration, and of the access log's directory. Loading the configuration has
// checked that the files are readable.
func (h *Host) readFiles(c *configs.Config) {
	h.Files, h.Folders = make(map[string]File), make(map[string]Folder)
	for _, f := range namedFiles(c) {
		info, err := os.Stat(f.path)
		if err != nil {
			continue // The file of ticket keys may not exist yet.
		}
		h.Files[f.path] = File{Mode: uint32(info.Mode().Perm())}
	}
	if path, ok := logFile(c); ok {
		h.Folders[path] = inspectDirectoryOf(path)
	}
	h.readACMEFiles(c)
	if c == nil {
		return
	}
	if dir := chosenStateDirectory(c); dir != "" {
		h.Folders[dir] = Folder{Err: unix.Access(dir, unix.W_OK|unix.X_OK)}
	}
	h.readExpiries(c)
	h.readClientUsages(c)
}

// inspectDirectoryOf tests whether a file can be written or created, and reads the free space in its directory.
func inspectDirectoryOf(file string) Folder {
	dir := filepath.Dir(file)
	var f Folder
	if f.Err = unix.Access(file, unix.W_OK); errors.Is(f.Err, syscall.ENOENT) {
		f.Err = unix.Access(dir, unix.W_OK|unix.X_OK)
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err == nil {
		f.Free, f.Size = disk.Bavail*uint64(disk.Bsize), disk.Blocks*uint64(disk.Bsize)
	}
	return f
}
