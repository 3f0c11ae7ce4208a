package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor/systemctl"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/permission"
	"github.com/mqedge/mqedge/internal/shellword"
)

// Denial is a file that the [Runner] cannot open.
type Denial struct {
	configs.FileUse
	Reasons      []string // Each ends with its remedy, unless that is a command.
	Commands     []string
	NeedsRestart bool // The service has got the permission after it was started.
}

// readDenial records a [Denial] if the service's next start, or the running process, cannot open a file. Either account may be nil.
func (h *Host) readDenial(f configs.FileUse, atNextStart, running *permission.Account) {
	if slices.ContainsFunc(h.Denials, func(d Denial) bool { return d.Path == f.Path }) {
		return
	}
	d := Denial{FileUse: f}
	if atNextStart != nil {
		d.Reasons, d.Commands = whyDenied(f, h.Runner.Unit, *atNextStart)
	}
	if d.Reasons == nil && running != nil {
		d.Reasons, d.Commands = whyDenied(f, h.Runner.Unit, *running)
		d.NeedsRestart = atNextStart != nil
	}
	if d.Reasons != nil {
		h.Denials = append(h.Denials, d)
	}
}

// whyDenied returns what keeps an account from using a file in the sandbox of a unit, which may be nil.
func whyDenied(f configs.FileUse, unit systemctl.Unit, account permission.Account) (reasons, commands []string) {
	// Substitutes means that the service sees another file at this path, for example through a bind mount.
	if unit.Substitutes(f.Path) || systemdWillChown(f.Path, unit, account) {
		return nil, nil
	}
	path, right := neededRight(f, unit)
	target, err := filepath.EvalSymlinks(path)
	if err != nil || unit.Substitutes(target) || systemdWillChown(target, unit, account) {
		return nil, nil // Other checks report what is missing.
	}
	for _, each := range []string{path, target} {
		if setting := unit.HiddenBy(each); setting != "" {
			return []string{fmt.Sprintf("%s in the unit hides %s: use %s instead", setting, each, usualDirectory(f, right, unit))}, nil
		}
	}
	if setting := unit.ReadOnlyBy(target); setting != "" && right&permission.Write != 0 && isOnDisk(target) {
		return []string{fmt.Sprintf("%s in the unit makes %s read-only: use %s instead, or add ReadWritePaths= to [Service] with systemctl edit %s",
			setting, target, usualDirectory(f, right, unit), shellword.Quote(unit.Name()))}, nil
	}
	for _, o := range account.Obstacles(path, right) {
		text, command := o.Explain(account)
		reasons = append(reasons, strings.TrimSuffix(text, ": "))
		if command != "" {
			commands = append(commands, command)
		}
	}
	return reasons, commands
}

// neededRight returns the permission that mqedge needs to use a file, and the file or directory on which it needs that permission.
func neededRight(f configs.FileUse, unit systemctl.Unit) (path string, right permission.Right) {
	const create = permission.Write | permission.Search
	isCreatedAtEachStart := f.Use == configs.Appends && unit.IsPrivateTmp(f.Path) // A private /tmp starts empty.
	switch {
	case f.Use == configs.Connects:
		return f.Path, permission.Write
	case f.Use == configs.Fills: // The path is a directory, which mqedge creates if needed.
		path = f.Path
		for isMissing(path) {
			path = filepath.Dir(path)
		}
		return path, create
	case f.Use == configs.Replaces || isCreatedAtEachStart || isMissing(f.Path):
		return filepath.Dir(f.Path), create
	case f.Use == configs.Appends:
		return f.Path, permission.Write
	}
	return f.Path, permission.Read
}

// systemdWillChown reports whether the path is in a directory that the next start gives to the account, with all its content. systemd
// does that unless the account already owns the directory.
func systemdWillChown(path string, unit systemctl.Unit, account permission.Account) bool {
	dir := unit.OwnDirectory(path)
	if dir == "" {
		return false
	}
	info, err := os.Lstat(dir) // With DynamicUser=, dir is a symlink that root owns.
	return err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != account.UID
}

func usualDirectory(f configs.FileUse, right permission.Right, unit systemctl.Unit) string {
	switch {
	case right == permission.Read:
		return "/etc/mqedge"
	case f.Use == configs.Appends && unit["LogsDirectory"] != "":
		return "/var/log/" + unit["LogsDirectory"]
	case f.Use != configs.Connects && unit["StateDirectory"] != "":
		return "/var/lib/" + unit["StateDirectory"]
	}
	return "another directory"
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// isOnDisk is false for sockets and pipes, which also work on a read-only mount.
func isOnDisk(path string) bool {
	info, err := os.Stat(path)
	return err == nil && (info.IsDir() || info.Mode().IsRegular())
}

func checksPermissions(s subject) bool {
	return s.host.Root && (s.host.Runner.exists() || s.host.Runner.Err != nil)
}

// permissions reports the files that root can open, but mqedge cannot.
func permissions(s subject) (out []Finding) {
	r := s.host.Runner
	if r.Err != nil && r.PID == 0 {
		return []Finding{{
			Severity: Note, What: fmt.Sprintf("the permissions of the service were not checked: %v", r.Err),
			Why: "Run doctor as the user that runs mqedge.",
		}}
	}
	who := "the service " + r.service()
	if r.Unit == nil {
		who = fmt.Sprintf("the running mqedge (pid %d)", r.PID)
	}
	for _, d := range s.host.Denials {
		f := Finding{Severity: Error, What: fmt.Sprintf("%s: %s cannot open %s", d.Key, who, d.Path), Details: d.Reasons, Commands: d.Commands}
		if d.NeedsRestart {
			f.Why = "The service got the permission after it was started. Only a restart applies that, which disconnects clients."
			f.Details, f.Commands = nil, []string{"systemctl restart " + shellword.Quote(r.service())}
		}
		out = append(out, f)
	}
	return out
}
