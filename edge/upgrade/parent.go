package upgrade

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// CheckContainer returns an error if this process runs in a container that may stop when the process exits. The new process of an upgrade
// would then die with it.
//
// A process that an upgrade started in the same container is only checked for being process 1, because the container has already survived
// its predecessor's exit.
func CheckContainer(predecessor *Predecessor) error {
	startedByUpgrade := predecessor != nil && !predecessor.OtherContainer
	return readParentage().check(startedByUpgrade)
}

// parentage has the facts that show whether a process's exit would stop its container.
type parentage struct {
	pid, parent  int
	inContainer  bool   // The PID namespace is not the host's.
	parentName   string // It is "" if unknown.
	notifySocket bool
}

func readParentage() parentage {
	p := parentage{pid: os.Getpid(), parent: os.Getppid(), inContainer: inPIDNamespace(), notifySocket: hasNotifySocket()}
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p.parent))
	p.parentName = strings.TrimSpace(string(name))
	return p
}

// hasNotifySocket reports whether a service manager such as systemd learns the main process from notifications.
func hasNotifySocket() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

var (
	// containerEngines end a container when its first process ends. Linux truncates process names to 15 bytes.
	containerEngines = []string{"containerd-shim", "docker-containe", "conmon"}
	// initSystems outlive their children.
	initSystems = []string{"systemd", "init", "openrc-init", "runit", "s6-svscan"}
)

func (p parentage) check(startedByUpgrade bool) error {
	parentIsHiddenSystemd := p.parentName == "" && p.notifySocket // ProtectProc=invisible hides it in /proc.
	parentIsInitSystem := slices.Contains(initSystems, p.parentName) || parentIsHiddenSystemd
	switch {
	case p.pid == 1:
		return errors.New("mqedge is process 1 of a container, so the container would stop when this process exits")
	case startedByUpgrade:
		return nil
	case p.parent == 0:
		return errors.New("this process was started from outside its container, which may stop when this process exits")
	case slices.Contains(containerEngines, p.parentName):
		return errors.New("mqedge is the main process of a container, so the container would stop when this process exits")
	case p.parent == 1 && p.inContainer && !parentIsInitSystem:
		return fmt.Errorf("mqedge's parent is process 1 of a container (%q), which may exit together with this process and stop the container", p.parentName)
	}
	return nil
}
