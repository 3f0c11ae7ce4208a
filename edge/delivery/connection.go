package delivery

// Connection identifies a connection of a check to a node. A new connection is evidence that the node has restarted.
type Connection struct {
	// Series changes when the check reconnects for a reason of its own: in a new process, or with another account.
	Series string `json:"series"`
	// Number is unique within the series. It is 0 while there is no connection.
	Number uint64 `json:"number"`
}

// NodeState is what a check knows about one node at one moment. Edges send it to each other, so its JSON must stay compatible.
type NodeState struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason,omitempty"`
	// Unconfirmed is set if the check has other nodes, but none of them passes. The verdict then says nothing about the cluster.
	Unconfirmed bool       `json:"unconfirmed,omitempty"`
	Connection  Connection `json:"connection"`
}

// StateOf returns the state of an endpoint's node, and whether the check knows that node. An unknown node is waiting.
func (c *Check) StateOf(node, address string) (state NodeState, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	state = NodeState{Verdict: Waiting, Connection: Connection{Series: c.connectionSeries}}
	result := c.Result()
	n, known := result.node(nameOf(node, address))
	if !known {
		return state, false
	}
	if l := c.links[n.Name]; l != nil {
		state.Connection.Number = l.connectionNumber()
	}
	// The verdict may be that of the previous process, or of a connection that has just ended.
	isOutdated := n.Verdict == Passes && state.Connection.Number == 0
	if !isOutdated {
		state.Verdict, state.Reason = n.Verdict, n.Reason
	}
	state.Unconfirmed = state.Verdict == Passes && len(result.Nodes) > 1 && result.countPassing() == 1
	return state, true
}

// Unreachable reports whether the check's latest attempt has failed to connect to an endpoint's node. The check tries again half a round
// after its connection has broken, so it notices most restarts that are too quick for a health check. A broken connection alone does not
// count, because a firewall or an EMQX evacuation can break it while the node keeps running.
func (c *Check) Unreachable(node, address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.links[nameOf(node, address)]
	return l != nil && l.isUnreachable()
}
