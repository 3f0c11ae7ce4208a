package conns

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
)

// protocolVersion is part of hello. New fields, and new kinds of messages that can be ignored, do not change it.
const protocolVersion = 1

// kind says what a message is. The values are part of the protocol. The package comment shows their order and direction.
type kind string

const (
	hello    kind = "hello"
	prepare  kind = "prepare" // Get ready for gRPC connections. Sent only if the new process can adopt them.
	batch    kind = "batch"   // It is followed by message.Count connections, each a [proxy.SavedConn] with its descriptors.
	received kind = "received"
	adopt    kind = "take over"
	adopted  kind = "taken over"
	complete kind = "complete"
	draining kind = "draining"

	notifications kind = "notifications" // only for the upstreams that hello names
)

// message is what the processes send each other, except for the connections. Its kind determines which fields are used.
type message struct {
	Kind      kind
	Version   int            // hello
	Receiver  proxy.Receiver // hello
	Hooks     []string       // hello: the upstreams that wait for the notifications of the old process
	TakesLate bool           // hello: batches may follow complete
	NoGossip  bool           // hello: the new process has no gossip, so the old one must leave the cluster; false from older versions
	Count     int            // batch, draining
	Unserved  int            // draining: those of Count that are still being set up
	Stalled   bool           // draining: no notifications are being delivered, and no older process has connections; false from older versions
	Refused   bool           // received: the old process keeps the batch
	Final     Final          // complete

	Preparation   Preparation                // prepare
	Upstream      string                     // notifications
	Notifications exhook.PassedNotifications // notifications
}

// Final is what the new process is told when it has all connections that can be handed over at once.
type Final struct {
	Moved   int
	Took    time.Duration
	Staying map[string]int             // connections that cannot be handed over, by reason
	Hooks   map[string]json.RawMessage // the state of upstreams of hooks, which may have changed during the upgrade
	State   []byte                     // the handover state of other components that change during an upgrade; nil from older versions

	Notifying []string // the upstreams whose notifications follow; none from older versions
}

const (
	// batchSize is how many connections pause together. With more, each waits longer for the others; with fewer, the handover takes longer.
	batchSize = 64
	// retryInterval is the time between two attempts to hand over connections that were still being set up.
	retryInterval = 100 * time.Millisecond
	// drainingInterval is the time between two reports of how many connections the old process has left.
	drainingInterval = time.Second
	// responseTimeout is how long the other process may take to respond. It allows for a busy host, and exceeds prepareTimeout.
	responseTimeout = 10 * time.Second
	// maxMoveWait is how long unfinished live moves are waited for. It is a little more than the default of connack_timeout.
	maxMoveWait = 35 * time.Second
)

// expect receives a message of this kind.
func expect(c *upgrade.Channel, k kind) (m message, err error) {
	if err = c.ReceiveValue(&m); err == nil && m.Kind != k {
		err = fmt.Errorf("the other process sent %q instead of %q", m.Kind, k)
	}
	return m, err
}
