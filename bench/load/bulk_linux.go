package load

import (
	"time"

	"github.com/mqedge/mqedge/bench/bulk"
)

const bulkPatience = time.Minute

// BulkOptions describe a transfer over all connections at the same time.
type BulkOptions struct {
	Down    bool  `json:"down"`    // to the clients instead of from them
	Packets int64 `json:"packets"` // of bulk.PacketSize, for each connection
}

// Bulk returns when all data has arrived. It cannot be called after Run, because both read from the connections.
func (cs *Clients) Bulk(opts BulkOptions) Outcome {
	return cs.forAll(len(cs.conns), func(c *client) error { return c.transfer(bulk.Request(opts)) })
}

func (c *client) transfer(q bulk.Request) error {
	if err := c.SetDeadline(time.Now().Add(bulkPatience)); err != nil {
		return err
	}
	if err := q.Transfer(c.in, c); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}
