package configs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/fileerror"
)

// unitDirectories are the directories that the units in deploy/systemd make systemd create for the service's user.
var unitDirectories = []string{"/var/lib/mqedge", "/var/log/mqedge", "/var/lib/mqedge-agent", "/var/log/mqedge-agent"}

// stalledCheck is the warning for a path that was not checked. The check that has stalled may be that of another path.
const stalledCheck = "%s was not checked, because a disk does not respond"

// NewPathChecks returns the runner for the checks of the paths that mqedge writes to. It keeps a stalled disk from holding up a reload,
// and with it the shutdown.
func NewPathChecks() *diskjob.Runner { return diskjob.NewRunner(2 * time.Second) }

// warnOfUnwritablePaths looks at the paths that mqedge writes to, without creating or opening anything. An unusable path is only a warning,
// because the check may run as another user or on another host.
//
// r.uses omits paths with ${VAR:-default}, because a variable such as STATE_DIRECTORY may be set only inside the systemd service.
func (r *report) warnOfUnwritablePaths() {
	leftToSystemd := createdBySystemd("/run/systemd/system")
	for _, f := range r.uses {
		isCheckedElsewhere := f.Key == "state_file" // See [checker.checkTopLevelStateFile].
		if isCheckedElsewhere || r.failed(f.Key) {
			continue
		}
		err := r.disk.Do(func() error {
			if isLeftToSystemd(f.Path, leftToSystemd) {
				return nil
			}
			return checkWritable(f)
		})
		switch {
		case errors.Is(err, diskjob.ErrStalled):
			r.warnf(f.Key, stalledCheck, f.Path)
		case errors.Is(err, fs.ErrPermission):
			r.warnf(f.Key, "%v; if this comes from mqedge check, first repeat that as mqedge's user", err)
		case err != nil:
			r.warnf(f.Key, "%v", err)
		}
	}
}

// createdBySystemd returns unitDirectories if the host runs systemd, which shows in the existence of marker (see sd_booted(3)). On other
// hosts, nothing creates those directories.
func createdBySystemd(marker string) []string {
	if isMissing(marker) {
		return nil
	}
	return unitDirectories
}

// isLeftToSystemd reports whether path is in one of the directories, and the caller cannot use that directory. Then the service has never
// been started, or the caller is another user than the service's, and neither is a mistake.
func isLeftToSystemd(path string, directories []string) bool {
	return slices.ContainsFunc(directories, func(dir string) bool {
		if !strings.HasPrefix(path+"/", dir+"/") {
			return false
		}
		err := unix.Access(dir, unix.W_OK|unix.X_OK)
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
	})
}

// checkWritable returns why the caller could not write to a path in the way that mqedge does, or nil.
func checkWritable(f FileUse) error {
	switch {
	case f.Use == Appends:
		return checkAppendable(f.Path)
	case f.Use == Replaces:
		return checkReplaceable(f.Path)
	case f.Use == Fills: // mqedge creates this directory, and files in it.
		return checkDirectory(nearestExisting(f.Path))
	case strings.HasSuffix(f.Key, ".ticket_keys_file") && isMissing(f.Path): // mqedge creates the file, and afterwards only reads it.
		return checkDirectory(filepath.Dir(f.Path))
	}
	return nil
}

func checkAppendable(file string) error {
	if isOwnDescriptor(file) {
		return nil
	}
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return checkDirectory(filepath.Dir(linkTarget(file)))
	case err != nil:
		return fmt.Errorf("cannot write to %s: %w: correct the path, or give mqedge's user access to it", file, fileerror.Cause(err))
	case info.IsDir() || info.Mode().Type() == fs.ModeSocket:
		return fmt.Errorf("%s is a directory or a socket: write the path of a file or a named pipe", file)
	}
	if err := unix.Access(file, unix.W_OK); err != nil {
		return fmt.Errorf("cannot write to %s: %w: make the file writable by mqedge's user", file, err)
	}
	return nil
}

// checkReplaceable does not need the permissions of the file, because mqedge renames a new file over it.
func checkReplaceable(file string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file: write the path of a file that mqedge may replace", file)
	}
	return checkDirectory(filepath.Dir(file))
}

// checkDirectory returns why the caller could not create a file in dir, or nil.
func checkDirectory(dir string) error {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory: correct the path", dir)
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("cannot write to %s: %w: create the directory and make it writable by mqedge's user", dir, err)
	}
	return nil
}

// isOwnDescriptor reports whether a path means an open file of the process that uses it. The service has other open files than the caller.
func isOwnDescriptor(path string) bool {
	return path == "/dev/stdout" || path == "/dev/stderr" || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/")
}

// linkTarget returns what a symbolic link points to, or path itself if it is no link. Appending to a dangling link creates its target.
func linkTarget(path string) string {
	target, err := os.Readlink(path)
	if err != nil {
		return path
	}
	if filepath.IsAbs(target) {
		return target
	}
	dir, _ := filepath.EvalSymlinks(filepath.Dir(path)) // The link exists, and so does its directory.
	return filepath.Join(dir, target)
}

// nearestExisting returns the absolute path itself if it exists, and otherwise the closest of its parents that does.
func nearestExisting(path string) string {
	for isMissing(path) {
		path = filepath.Dir(path)
	}
	return path
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
