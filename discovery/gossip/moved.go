package gossip

import (
	"strconv"
	"time"
)

// maxDetectionDelay is how long the cluster may need to find that a member is dead.
const maxDetectionDelay = 30 * time.Second

// markMoved marks the dead members as replaced whose host has come back at another address. This only ends the warning about them, and the
// waiting for their answers. Names need not be unique, so their endpoints stay in use while they respond, and the node still tries to reach them.
func markMoved(members []Member) {
	byHost := make(map[string][]*Member, len(members))
	for i := range members {
		byHost[members[i].Host] = append(byHost[members[i].Host], &members[i])
	}
	for i := range members {
		m := &members[i]
		if m.Alive || m.Left || m.Unconfirmed {
			continue
		}
		for _, namesake := range byHost[m.Host] {
			if namesake.succeeds(m) {
				m.Replaced, m.Left = true, true
			}
		}
	}
}

// succeeds reports whether m has taken the place of a dead member with the same host name. One that ran beside it has not, such as a clone
// or an edge on the host of an agent.
func (m *Member) succeeds(dead *Member) bool {
	started := startOf(m.Name)
	isNewer := started.After(startOf(dead.Name))
	ranBeside := started.Before(dead.Since.Add(-maxDetectionDelay))
	if !isNewer || ranBeside {
		return false
	}
	hostHasMoved := m.Addr.Addr() != dead.Addr.Addr()
	// A reload or a restart with another port takes less time than finding the old member dead. A later start is another program of that host.
	portHasChanged := started.Before(dead.Since)
	return hostHasMoved || portHasChanged
}

// startOf returns the time of start that [uniqueName] has put into a name, or a time long ago if it has none.
func startOf(name string) time.Time {
	nanoseconds, _ := strconv.ParseInt(bootOf(name), 36, 64)
	return time.Unix(0, nanoseconds)
}
