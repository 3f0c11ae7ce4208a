package edge

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
)

// Forget ends the problem of a dead gossip member on all edges and agents.
func (c *control) Forget(member string) (result admin.Forgetting, _ error) {
	node, now := c.current.node(), time.Now()
	if node == nil {
		return result, errors.New("there are no members, because the configuration has no gossip section")
	}
	laggards, outcome, err := c.maintenance.Forget(func() (err error) {
		result.Forgotten, err = node.Forget(member, now)
		return err
	}, now)
	if err != nil {
		return result, err
	}
	result.Laggards = laggards
	if !errors.Is(outcome.SaveError, errNoStateFile) { // Without a file, a restart cannot bring the member back.
		result.Unsaved = outcome.Unsaved
	}
	for _, m := range result.Forgotten {
		if node.Joins(m.Addr) && !m.Replaced {
			result.InJoin = append(result.InJoin, m.Addr)
		}
	}
	return result, nil
}
