package delivery

import (
	"context"
	"slices"
	"time"
)

const (
	// maxWitnesses limits the nodes at which the account is tried after one refusal. One is not enough, because that node may be full.
	maxWitnesses = 3
	// witnessTime limits each of these logins. It allows for a slow user database.
	witnessTime = 10 * time.Second
)

// worksElsewhere reports whether another node accepts the account that was refused on a link (the check's connection to one node). If so,
// the refusing node is to blame. The open connections cannot show that, because EMQX keeps them when their password is changed.
func (c *Check) worksElsewhere(ctx context.Context, refusing *link) bool {
	return slices.ContainsFunc(c.witnesses(refusing), func(address string) bool { return c.worksAt(ctx, address) })
}

// witnesses returns the addresses of other nodes that may accept the account, beginning with those that pass. A node outside the cluster
// is no witness, because it has its own users.
func (c *Check) witnesses(refusing *link) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var passing, others []string
	for _, l := range c.linkByIndex {
		if l == nil || l == refusing {
			continue
		}
		address, usable := l.usableAddress()
		verdict := c.judge.nodes[l.node].Verdict
		switch {
		case !usable, verdict == Outside:
			continue
		case verdict == Passes:
			passing = append(passing, address)
		default:
			others = append(others, address)
		}
	}
	all := slices.Concat(passing, others)
	return all[:min(len(all), maxWitnesses)]
}

// worksAt reports whether a new connection can do all that a link does: log in, subscribe, and receive its own message.
func (c *Check) worksAt(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, witnessTime)
	defer cancel()
	login, topics := c.login()
	own := topics.private()
	login.Topics = []string{own}
	client, err := login.Open(ctx, address)
	if err != nil {
		return false
	}
	defer client.Close()
	c.onLogin(address)
	defer context.AfterFunc(ctx, client.Interrupt)()
	client.Publish(own, address)
	for {
		topic, err := client.Receive()
		if err != nil {
			return false
		}
		if topic == own {
			return true
		}
	}
}
