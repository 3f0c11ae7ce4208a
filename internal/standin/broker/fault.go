package broker

import "time"

// Fault is a failure of an EMQX node that [Node.SetFault] simulates.
type Fault int

const (
	// Healthy is the absence of a fault.
	Healthy Fault = iota
	// Alone is a node that is not part of the cluster. It has its own sessions, and its messages stay on it. When the fault ends, the node
	// joins the cluster, which disconnects the node's clients and ends its sessions.
	Alone
	// NotDelivering is a node whose RPC port is blocked. Sessions move to and from it, but messages do not, although they are acknowledged.
	NotDelivering
	// Full is a node at max_connections. It closes each new connection at once.
	Full
	// Hung is a node whose process does not run. Its kernel accepts connections, but it reads and sends nothing.
	Hung
)

// SetFault replaces the fault of the node.
func (n *Node) SetFault(f Fault) {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.fault == Alone && f != Alone {
		c.dropSessionsOf(n)
	}
	n.fault = f
	c.faultChanged.Broadcast()
}

// SetLoginDelay makes each login take this long. As in EMQX, a login is completed even if its connection has been closed meanwhile.
func (n *Node) SetLoginDelay(d time.Duration) { n.loginDelay.Store(int64(d)) }

// waitWhileHung returns the node's fault once it no longer hangs, or has been killed.
func (n *Node) waitWhileHung() Fault {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	for n.fault == Hung && !n.killed() {
		c.faultChanged.Wait()
	}
	return n.fault
}

// sharesSessions reports whether a client of one node can take over a session on the other. Cluster.mu is held.
func (n *Node) sharesSessions(other *Node) bool {
	bothJoined := n.fault != Alone && other.fault != Alone
	return n == other || bothJoined
}

// deliversTo reports whether messages that are published on the node reach the other. Cluster.mu is held.
func (n *Node) deliversTo(other *Node) bool {
	if n == other {
		return true
	}
	blocked := n.fault == NotDelivering || other.fault == NotDelivering
	return n.sharesSessions(other) && !blocked
}
