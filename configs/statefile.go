package configs

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/diskjob"
)

var errNotRegular = errors.New("not a regular file")

// stateFileSuffix follows gossip.state_file in the name of the file that keeps the commands.
const stateFileSuffix = ".records"

// The environment variables that name a directory for state.
const (
	stateDirectoryEnv = "STATE_DIRECTORY" // systemd sets it.
	// The container image sets this variable, and ${STATE_DIRECTORY} in a configuration falls back to it. Unlike STATE_DIRECTORY, it is
	// only a suggestion, because a container may have its volume elsewhere, or be read-only.
	imageStateDirectoryEnv = "MQEDGE_IMAGE_STATE_DIRECTORY"
)

// StateDirectory returns the directory that systemd or the operator has chosen for the state files, or "".
func StateDirectory() string {
	if dirs := filepath.SplitList(os.Getenv(stateDirectoryEnv)); len(dirs) > 0 && filepath.IsAbs(dirs[0]) {
		return dirs[0]
	}
	return ""
}

// ImageStateDirectory returns the container image's directory for state files, or "" outside the image.
func ImageStateDirectory() string { return os.Getenv(imageStateDirectoryEnv) }

// ExplicitStateFile returns the file that keeps commands such as drains, if it follows from a key: state_file, or else, without a
// [StateDirectory], gossip.state_file. It returns "" if the file belongs in the state directory.
func (c *Config) ExplicitStateFile() string {
	if c.StateFile == "" && StateDirectory() == "" && c.Gossip != nil && c.Gossip.StateFile != "" {
		return c.Gossip.StateFile + stateFileSuffix
	}
	return c.StateFile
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
