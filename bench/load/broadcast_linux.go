package load

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/bench/sink"
)

// Broadcast makes the sink send a payload of this size to every client, and returns when all have it. It cannot be called after Run,
// because both read from the connections.
func (cs *Clients) Broadcast(size int) (Outcome, error) {
	if len(cs.conns) == 0 {
		return Outcome{}, errors.New("load: no connection to publish on")
	}
	if _, err := cs.conns[0].Write(mqtt.AppendPublish(nil, sink.BroadcastTopic, 0, 0, make([]byte, size))); err != nil {
		return Outcome{}, err
	}
	deadline := time.Now().Add(bulkPatience)
	return cs.forAll(dialers, func(c *client) error { return c.awaitPublish(size, deadline) }), nil
}

func (c *client) awaitPublish(size int, deadline time.Time) error {
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	p, err := c.packets.Expect(mqtt.Publish)
	if err != nil {
		return err
	}
	_, _, payload, err := p.Publish()
	if err != nil {
		return err
	}
	if len(payload) != size {
		return fmt.Errorf("a payload of %d bytes, want %d", len(payload), size)
	}
	return c.SetDeadline(time.Time{})
}
