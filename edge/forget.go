package edge

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
)

// Forget makes all edges and agents stop reporting a dead gossip member as a problem.
func (c *control) Forget(member string) (result admin.Forgetting, _ error) {
	node, now := c.current.gossipNode(), time.Now()
	if node == nil {
		return result, errors.New("there are no members, because the configuration has no gossip section")
	}
	writeRecord := func() (err error) {
		result.Forgotten, err = node.Forget(member, now)
		return err
	}
	laggards, outcome, err := c.maintenance.Forget(writeRecord, now) // It also saves the state file, and fails during an upgrade.
	if err != nil {
		return result, err
	}
	result.Laggards = laggards
	hasStateFile := !errors.Is(outcome.SaveError, errNoStateFile)
	if hasStateFile { // Warn if the file could not be saved, because a restart could then bring the member back.
		result.Unsaved = outcome.Unsaved
	}
	for _, m := range result.Forgotten {
		// Warn if gossip.join still lists the member, unless a newer process has replaced it.
		if node.Joins(m.Addr) && !m.Replaced {
			result.InJoin = append(result.InJoin, m.Addr)
		}
	}
	return result, nil
}
