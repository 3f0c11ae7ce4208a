package gossip

import (
	"strconv"
	"time"
)

// maxDetectionDelay is how long the cluster may need to find that a member is dead.
const maxDetectionDelay = 30 * time.Second

// markMovedHosts marks a dead gossip member as Replaced, which implies Left, if its host has come back at another address. This ends the
// warning about the member, and stops commands from waiting for its response.
//
// Host names need not be unique, so the newer member may really be another machine. Therefore only these copies of the members are marked:
// the dead member's endpoints stay in use while they work, and attempts to rejoin it continue.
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
	deathDetected := dead.Since
	earliestDeath := deathDetected.Add(-maxDetectionDelay)
	ranConcurrently := started.Before(earliestDeath)
	if !isNewer || ranConcurrently {
		return false
	}
	hostHasMoved := m.Addr.Addr() != dead.Addr.Addr()
	// At the same IP address, m may be the same program after a reload or restart with another port. That is quicker than detecting the
	// death, so a member that started after the detection counts as another program.
	restartedPromptly := started.Before(deathDetected)
	return hostHasMoved || restartedPromptly
}

// startOf returns the time of start that [uniqueName] has put into a name, or a time long ago if it has none.
func startOf(name string) time.Time {
	nanoseconds, _ := strconv.ParseInt(startSuffix(name), 36, 64)
	return time.Unix(0, nanoseconds)
}
