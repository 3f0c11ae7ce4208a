// Package systemctl reads the settings of systemd units, and works out which files a unit's sandbox lets the service read and write.
// `mqedge doctor` uses it to find files that the operator's shell can reach but the service cannot.
package systemctl

import (
	"context"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/permission"
)

const showTimeout = 30 * time.Second

// Unit has the properties of a service, with its drop-ins applied, as `systemctl show` prints them.
type Unit map[string]string

// Services returns the services that systemd has loaded, and mqedge's own, which may never have started. Without systemd there are none.
func Services(ctx context.Context) ([]Unit, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil { // See sd_booted(3).
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, showTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "systemctl", "show", "mqedge.service", "mqedge-agent.service", "*.service").Output()
	if err != nil {
		return nil, err
	}
	return parseUnits(string(out)), nil
}

func parseUnits(text string) (units []Unit) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		u := make(Unit)
		for line := range strings.SplitSeq(paragraph, "\n") {
			if key, value, ok := strings.Cut(line, "="); ok {
				u[key] = strings.TrimSpace(u[key] + " " + value) // Some lists have a line for each item.
			}
		}
		units = append(units, u)
	}
	return units
}

// Name returns the name without its suffix.
func (u Unit) Name() string { return strings.TrimSuffix(u["Id"], ".service") }

// MainPID is 0 unless the service runs.
func (u Unit) MainPID() int {
	pid, _ := strconv.Atoi(u["MainPID"])
	return pid
}

// MaxFiles returns the hard limit of open files, or 0 if there is none.
func (u Unit) MaxFiles() uint64 {
	limit, _ := strconv.ParseUint(u["LimitNOFILE"], 10, 64)
	return limit
}

// Args returns the command line. An argument with spaces looks like several.
func (u Unit) Args() []string {
	_, rest, _ := strings.Cut(u["ExecStart"], "argv[]=")
	line, _, _ := strings.Cut(rest, " ; ")
	return strings.Fields(line)
}

// Account returns the identity that the next start gives the service. It fails for names that are not in /etc/passwd and /etc/group.
func (u Unit) Account() (permission.Account, error) {
	capabilities := strings.Fields(u["AmbientCapabilities"])
	a := permission.Account{
		Service:   u.Name(),
		ReadsAll:  slices.Contains(capabilities, "cap_dac_read_search"),
		WritesAll: slices.Contains(capabilities, "cap_dac_override"),
	}
	if u["User"] == "" {
		return a, nil
	}
	groups := strings.Fields(u["SupplementaryGroups"])
	switch static, err := lookupUser(u["User"]); {
	case err == nil: // DynamicUser= also prefers an existing user.
		a.UID, _ = strconv.Atoi(static.Uid)
		a.GID, _ = strconv.Atoi(static.Gid)
		memberships, _ := static.GroupIds() // Without /etc/group there are none.
		groups = append(groups, memberships...)
	case u["DynamicUser"] == "yes":
		a.UID, a.GID = permission.AnyDynamicUser, permission.AnyDynamicUser
	default:
		return a, err
	}
	if gid, err := groupID(u["Group"]); err == nil {
		a.GID = gid
	} else if u["Group"] != "" && !a.IsDynamic() {
		return a, err
	}
	for _, group := range groups {
		gid, err := groupID(group)
		if err != nil {
			return a, err
		}
		a.Groups = append(a.Groups, gid)
	}
	return a, nil
}

func lookupUser(name string) (*user.User, error) {
	if _, err := strconv.Atoi(name); err == nil {
		return user.LookupId(name)
	}
	return user.Lookup(name)
}

func groupID(name string) (int, error) {
	if id, err := strconv.Atoi(name); err == nil {
		return id, nil
	}
	group, err := user.LookupGroup(name)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(group.Gid)
}
