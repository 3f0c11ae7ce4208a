package broker

import (
	"cmp"
	"slices"
	"strings"
)

// sharedFilter returns the topic filter of a subscription to $share/GROUP/FILTER (MQTT 5.0 section 4.8.2).
func sharedFilter(subscription string) (filter string, shared bool) {
	rest, shared := strings.CutPrefix(subscription, "$share/")
	if !shared {
		return "", false
	}
	_, filter, shared = strings.Cut(rest, "/")
	return filter, shared
}

// routeShared delivers a message once for each shared subscription that matches, and reports whether any session received it.
func (c *Cluster) routeShared(from *Node, m message) (delivered bool) {
	for subscription := range c.sharedCounters {
		filter, _ := sharedFilter(subscription)
		m.shared = subscription
		if matches(filter, m.topic) && c.deliverToMember(from, m) {
			delivered = true
		}
	}
	return delivered
}

// registerShared makes a shared subscription known to routeShared, and restarts its round robin. It ignores other subscriptions.
func (c *Cluster) registerShared(subscription string) {
	if _, shared := sharedFilter(subscription); shared {
		c.sharedCounters[subscription] = 0
	}
}

// deliverToMember delivers a message to the next member of its shared subscription, even if that member is offline. It reports whether
// there is a member.
func (c *Cluster) deliverToMember(from *Node, m message) bool {
	var members []*session
	for s := range c.allSessions {
		if _, member := s.subscriptions[m.shared]; member && from.deliversTo(s.node) {
			members = append(members, s)
		}
	}
	if len(members) == 0 {
		return false
	}
	slices.SortFunc(members, func(x, y *session) int { return cmp.Compare(x.id, y.id) })
	next := members[c.sharedCounters[m.shared]%len(members)]
	c.sharedCounters[m.shared]++
	next.deliver(m, next.subscriptions[m.shared])
	return true
}

// redispatchShared passes an ended session's unfinished messages from shared subscriptions to the other members: the in-flight messages
// with QoS 1, and the queued messages with QoS 1 or 2.
func (c *Cluster) redispatchShared(ended *session) {
	if ended.node.killed() {
		return
	}
	for _, pk := range ended.inflight {
		if pk.Origin != "" && pk.FixedHeader.Qos == 1 { // Origin holds the shared subscription, if any.
			c.deliverToMember(ended.node, messageOf(pk))
		}
	}
	for _, m := range ended.queue {
		if m.shared != "" && m.qos > 0 {
			c.deliverToMember(ended.node, m)
		}
	}
}
