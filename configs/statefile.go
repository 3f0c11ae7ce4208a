package configs

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/diskjob"
)

var errNotRegular = errors.New("not a regular file")

// stateFileSuffix ends the default name of the state file.
const stateFileSuffix = ".records"

// The environment variables that name a directory for state.
const (
	stateDirectoryEnv = "STATE_DIRECTORY" // systemd sets it.
	// The container image sets this variable, and ${STATE_DIRECTORY} in a configuration falls back to it. If the image set STATE_DIRECTORY,
	// [Config.StatePath] would choose that directory even in containers that have their volume elsewhere, or are read-only.
	imageStateDirectoryEnv = "MQEDGE_IMAGE_STATE_DIRECTORY"
)

// StatePath returns the path of the state file, which keeps commands such as drains across restarts: state_file or its default, or "" if
// there is no place for it. In the state directory the file is named after the configuration file, so that two mqedge processes with the
// same directory do not overwrite each other's state.
func (c *Config) StatePath(configFile string) string {
	if c.StateFile != "" {
		return c.StateFile
	}
	if dirs := filepath.SplitList(os.Getenv(stateDirectoryEnv)); len(dirs) > 0 && filepath.IsAbs(dirs[0]) {
		return defaultStateFile(dirs[0], configFile)
	}
	if c.Gossip != nil && c.Gossip.StateFile != "" {
		return c.Gossip.StateFile + stateFileSuffix
	}
	return ""
}

// ContainerStatePath is [Config.StatePath], or else where the state file would be in the image's directory. In an upgrade, the new
// container finds the old one through the directory of this path. The file need not exist: sharing that directory as a volume is enough.
func (c *Config) ContainerStatePath(configFile string) string {
	path := c.StatePath(configFile)
	if dir := os.Getenv(imageStateDirectoryEnv); path == "" && dir != "" {
		return defaultStateFile(dir, configFile)
	}
	return path
}

func defaultStateFile(dir, configFile string) string {
	return filepath.Join(dir, filepath.Base(cmp.Or(configFile, "mqedge"))+stateFileSuffix)
}

// checkTopLevelStateFile checks state_file, if it is set. An unwritable directory is only a warning, because the check may run as
// another user or on another host.
func (c *checker) checkTopLevelStateFile() {
	if c.cfg.StateFile == "" || c.failed("state_file") {
		return
	}
	file := filepath.Clean(c.cfg.StateFile)
	err := c.disk.Do(func() error {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
			return errNotRegular
		}
		return unix.Access(filepath.Dir(file), unix.W_OK|unix.X_OK)
	})
	switch {
	case c.stateFileWriters[file] != "":
		c.errorf("state_file", "upstreams.%s.exhook.state_file is the same file: use a different file for each", c.stateFileWriters[file])
	case c.cfg.Gossip != nil && filepath.Clean(c.cfg.Gossip.StateFile) == file:
		c.errorf("state_file", "gossip.state_file is the same file: use a different file for each")
	case errors.Is(err, errNotRegular):
		c.errorf("state_file", "%s is not a regular file: write the path of a file that mqedge may replace", file)
	case errors.Is(err, diskjob.ErrStalled):
		c.warnf("state_file", stalledCheck, file)
	case err != nil:
		c.warnf("state_file", "cannot write to %s: %v: create the directory and make it writable by mqedge's user, or drains, shares and "+
			"blocks are lost on a restart",
			filepath.Dir(file), err)
	}
}
