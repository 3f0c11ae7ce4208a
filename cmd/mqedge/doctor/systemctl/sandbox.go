package systemctl

import (
	"path/filepath"
	"slices"
	"strings"
)

// This file says what a service sees of the host's files, according to systemd.exec(5).

// OwnDirectory returns the directory that contains the path, if systemd creates it for the service. Otherwise it returns "".
func (u Unit) OwnDirectory(path string) string {
	parents := map[string]string{"StateDirectory": "/var/lib", "LogsDirectory": "/var/log", "CacheDirectory": "/var/cache", "RuntimeDirectory": "/run"}
	for key, parent := range parents {
		for name := range strings.FieldsSeq(u[key]) {
			dir := filepath.Join(parent, name)
			if isWithin(path, dir, filepath.Join(parent, "private", name)) { // With DynamicUser=, the first is a link to the second.
				return dir
			}
		}
	}
	return ""
}

// Substitutes reports whether the path means another file to the service than to this process.
func (u Unit) Substitutes(path string) bool {
	hasOwnRoot := u["RootDirectory"] != "" || u["RootImage"] != ""
	isMounted := u.lists("BindPaths", path) || u.lists("BindReadOnlyPaths", path) || u.lists("TemporaryFileSystem", path)
	return hasOwnRoot || isMounted || isWithin(path, "/dev", "/proc", "/run/credentials")
}

// HiddenBy returns the setting that hides the path from the service, or "".
func (u Unit) HiddenBy(path string) string {
	hidesHomes := u["ProtectHome"] == "yes" || u["ProtectHome"] == "tmpfs"
	switch {
	case hidesHomes && isInHome(path):
		return "ProtectHome="
	case u.lists("InaccessiblePaths", path):
		return "InaccessiblePaths="
	case u.IsPrivateTmp(filepath.Dir(path)):
		return "PrivateTmp="
	}
	return ""
}

// IsPrivateTmp reports whether the path is in a temporary directory of which the service has an empty one to itself.
func (u Unit) IsPrivateTmp(path string) bool {
	return u["PrivateTmp"] != "" && u["PrivateTmp"] != "no" && isWithin(path, "/tmp", "/var/tmp")
}

// ReadOnlyBy returns the setting that keeps the service from writing to the path, or "".
func (u Unit) ReadOnlyBy(path string) string {
	protected := map[string][]string{"yes": {"/usr", "/boot"}, "full": {"/usr", "/boot", "/etc"}, "strict": {"/"}}
	switch {
	case u.OwnDirectory(path) != "" || u.IsPrivateTmp(path) || u.lists("ReadWritePaths", path):
		return ""
	case u.lists("ReadOnlyPaths", path):
		return "ReadOnlyPaths="
	case u["ProtectHome"] == "read-only" && isInHome(path):
		return "ProtectHome="
	case isWithin(path, protected[u["ProtectSystem"]]...) && !isInHome(path):
		return "ProtectSystem="
	}
	return ""
}

// lists reports whether a setting names the path, or a directory above it.
func (u Unit) lists(key, path string) bool {
	for item := range strings.FieldsSeq(strings.ReplaceAll(u[key], ":", " ")) {
		item = strings.TrimLeft(item, "-+")
		if !filepath.IsAbs(item) { // It is an option of a mount.
			continue
		}
		target, err := filepath.EvalSymlinks(item)
		if isWithin(path, item) || err == nil && isWithin(path, target) {
			return true
		}
	}
	return false
}

func isInHome(path string) bool { return isWithin(path, "/home", "/root", "/run/user") }

func isWithin(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/") })
}
