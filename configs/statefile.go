package configs

import (
	"cmp"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// stateFileSuffix ends the default name of the state file.
const stateFileSuffix = ".records"

// The environment variables that name a directory for state.
const (
	stateDirectory = "STATE_DIRECTORY" // systemd sets it.
	// imageStateDirectory is what ${STATE_DIRECTORY} means in the container image. The image does not set that variable itself, because
	// [Config.StatePath] would then change for containers that have their volume elsewhere, or are read-only.
	imageStateDirectory = "MQEDGE_IMAGE_STATE_DIRECTORY"
)

// StatePath returns state_file or its default, or "" if there is no place for it. In the state directory the file is named after the
// configuration file, so that an edge and an agent with the same directory do not overwrite each other's records.
func (c *Config) StatePath(configFile string) string {
	if c.StateFile != "" {
		return c.StateFile
	}
	if dirs := filepath.SplitList(os.Getenv(stateDirectory)); len(dirs) > 0 && filepath.IsAbs(dirs[0]) {
		return defaultStateFile(dirs[0], configFile)
	}
	if c.Gossip != nil && c.Gossip.StateFile != "" {
		return c.Gossip.StateFile + stateFileSuffix
	}
	return ""
}

// ContainerStatePath is [Config.StatePath], or else where the state file would be in the image's directory. Containers that replace each
// other meet beside it, so a volume for that directory is enough for a configuration without a state file.
func (c *Config) ContainerStatePath(configFile string) string {
	path := c.StatePath(configFile)
	if dir := os.Getenv(imageStateDirectory); path == "" && dir != "" {
		return defaultStateFile(dir, configFile)
	}
	return path
}

func defaultStateFile(dir, configFile string) string {
	return filepath.Join(dir, filepath.Base(cmp.Or(configFile, "mqedge"))+stateFileSuffix)
}

// ownStateFile checks the top-level state_file, if it is written. An unwritable directory is only a warning, because the check may run as
// another user or on another host.
func (c *checker) ownStateFile() {
	if c.cfg.StateFile == "" || c.failed("state_file") {
		return
	}
	file := filepath.Clean(c.cfg.StateFile)
	info, missing := os.Stat(file)
	unwritable := unix.Access(filepath.Dir(file), unix.W_OK|unix.X_OK)
	switch {
	case c.writers[file] != "":
		c.errorf("state_file", "upstreams.%s.exhook.state_file is the same file: use a different file for each", c.writers[file])
	case c.cfg.Gossip != nil && filepath.Clean(c.cfg.Gossip.StateFile) == file:
		c.errorf("state_file", "gossip.state_file is the same file: use a different file for each")
	case missing == nil && !info.Mode().IsRegular():
		c.errorf("state_file", "%s is not a regular file: write the path of a file that mqedge may replace", file)
	case unwritable != nil:
		c.warnf("state_file", "cannot write to %s: %v: create the directory and make it writable by mqedge's user, or drains, shares and "+
			"blocks are lost on a restart",
			filepath.Dir(file), unwritable)
	}
}
