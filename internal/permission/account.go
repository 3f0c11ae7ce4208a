package permission

import (
	"os"
	"regexp"
)

const (
	imageUser = 65532 // USER in the Dockerfile

	// The range of DynamicUser= in systemd.exec(5). No file should belong to these numbers, because they can change at every start.
	minDynamicUser, maxDynamicUser = 61184, 65519
)

// AnyDynamicUser stands for the user and the group that systemd will allocate for a service.
const AnyDynamicUser = minDynamicUser

// serviceGroup finds the name of a service in /proc/PID/cgroup.
var serviceGroup = regexp.MustCompile(`(?m)([^/\n]+)\.service$`)

// Account is the identity with which a process opens files.
type Account struct {
	UID, GID int
	Groups   []int  // The supplementary groups.
	Service  string // The systemd service that a remedy names, without its suffix. The default is mqedge.

	ReadsAll  bool // It has CAP_DAC_READ_SEARCH.
	WritesAll bool // It has CAP_DAC_OVERRIDE, which also permits reading.
}

// IsDynamic reports whether the user exists only while its service runs.
func (a Account) IsDynamic() bool { return a.UID >= minDynamicUser && a.UID <= maxDynamicUser }

// self returns as much of this process's account as a remedy needs.
func self() Account {
	a := Account{UID: os.Geteuid(), GID: os.Getegid()}
	groups, _ := os.ReadFile("/proc/self/cgroup") // Without it there is no service.
	if found := serviceGroup.FindSubmatch(groups); found != nil {
		a.Service = string(found[1])
	}
	return a
}
