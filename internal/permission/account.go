package permission

import (
	"os"
	"regexp"
)

const (
	containerImageUID = 65532 // USER in the Dockerfile

	// The ids that systemd allocates for DynamicUser=. They can change at every start, so no file should belong to them.
	minDynamicUser, maxDynamicUser = 61184, 65519
)

// AnyDynamicUser is a placeholder for the user id and the group id that systemd will allocate for a service.
const AnyDynamicUser = minDynamicUser

// servicePattern finds the name of a service in /proc/PID/cgroup.
var servicePattern = regexp.MustCompile(`(?m)([^/\n]+)\.service$`)

// Account is the identity with which a process opens files.
type Account struct {
	UID, GID int
	Groups   []int  // The supplementary groups.
	Service  string // The systemd service to name in a remedy, without ".service". The default is mqedge.

	ReadsAll  bool // It has CAP_DAC_READ_SEARCH.
	WritesAll bool // It has CAP_DAC_OVERRIDE, which also permits reading.
}

// IsDynamic reports whether the user exists only while its service runs.
func (a Account) IsDynamic() bool { return a.UID >= minDynamicUser && a.UID <= maxDynamicUser }

// self returns this process's account, with only the fields that [Obstacle.Explain] needs.
func self() Account {
	a := Account{UID: os.Geteuid(), GID: os.Getegid()}
	cgroups, _ := os.ReadFile("/proc/self/cgroup") // After an error, Service stays empty.
	if found := servicePattern.FindSubmatch(cgroups); found != nil {
		a.Service = string(found[1])
	}
	return a
}
