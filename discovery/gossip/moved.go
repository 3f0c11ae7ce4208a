package gossip

import (
	"strconv"
	"time"
)

// maxDetectionDelay is how long the cluster may need to find that a member is dead.
const maxDetectionDelay = 30 * time.Second

// markMovedHosts marks a dead member as replaced if its host has come back at another address. This only ends the warning about the member,
// and stops commands from waiting for its response. Host names need not be unique, so the newer member may really be another machine. The
// dead member's endpoints therefore stay in use while they work, and attempts to rejoin it continue.
func markMovedHosts(members []Member) {
	byHost := make(map[string][]*Member, len(members))
	for i := range members {
		byHost[members[i].Host] = append(byHost[members[i].Host], &members[i])
	}
	for i := range members {
		m := &members[i]
		if m.Alive || m.Left || m.Unconfirmed {
			continue
		}
		for _, sameName := range byHost[m.Host] {
			if sameName.isSuccessorOf(m) {
				m.Replaced, m.Left = true, true
			}
		}
	}
}

// isSuccessorOf reports whether m has taken the place of a dead member with the same host name. It has not if both ran at the same time,
// as a clone and its original do, or an edge and an agent on one host.
func (m *Member) isSuccessorOf(dead *Member) bool {
	started := startOf(m.Name)
	isNewer := started.After(startOf(dead.Name))
	ranConcurrently := started.Before(dead.Since.Add(-maxDetectionDelay))
	if !isNewer || ranConcurrently {
		return false
	}
	hostHasMoved := m.Addr.Addr() != dead.Addr.Addr()
	// At the same IP address, m may be the same program after a reload or restart with another port. That is quicker than detecting the old
	// member's death, so a member that started after the detection counts as another program.
	startedBeforeDetection := started.Before(dead.Since)
	return hostHasMoved || startedBeforeDetection
}

// startOf returns the time of start that [uniqueName] has put into a name, or a time long ago if it has none.
func startOf(name string) time.Time {
	nanoseconds, _ := strconv.ParseInt(startSuffix(name), 36, 64)
	return time.Unix(0, nanoseconds)
}
