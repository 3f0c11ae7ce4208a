package maintenance

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// deadRoleTTL is longer than the week for which gossip lists a dead member.
const deadRoleTTL = 8 * 24 * time.Hour

// copyRolesOfDead copies the roles of dead members into local records. Their shared records end within an hour, after which a dead agent
// would be taken for an edge. If the shared records were prolonged instead, a returning member could not publish a new role. c.mu is held.
func (c *Coordinator) copyRolesOfDead(members []Member, now time.Time) {
	for _, m := range members {
		if !m.Dead {
			continue
		}
		stated, _ := c.o.Store.Get(kindRole, m.Name, gossipedRecord, now)
		kept, _ := c.o.Store.Get(kindRole, m.Name, localRecord, now)
		upToDate := bytes.Equal(kept.Value, stated.Value) && kept.Stamp > stated.Stamp
		if stated.Applies(now) && !upToDate {
			_, err := c.o.Store.Write(records.Record{Kind: kindRole, Key: m.Name, Local: true, Value: stated.Value, Until: now.Add(deadRoleTTL)}, now)
			c.logStoreError(err)
		}
	}
}

// statedRole returns what a member says about itself, or has said before it died.
func (r roster) statedRole(m Member, now time.Time) (stated roleValue, found bool) {
	if stated, found = readRecord[roleValue](r.store, kindRole, m.Name, now); found || !m.Dead {
		return stated, found
	}
	kept, _ := r.store.Get(kindRole, m.Name, localRecord, now)
	found = kept.Applies(now) && json.Unmarshal(kept.Value, &stated) == nil
	return stated, found
}
