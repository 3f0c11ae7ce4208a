package route

import (
	"math"

	"github.com/mqedge/mqedge/balancer"
)

// Share is the part of the clients that a [Rule] applies to, in thousandths of a percent. The zero value means that the rule has no share
// and so applies to all clients. That is why 0 % needs the special value [None].
type Share uint32

const (
	All  Share = 100_000        // all clients
	None Share = math.MaxUint32 // no client
)

// ShareOf returns the share for a number of thousandths of a percent. For 0 it returns None.
func ShareOf(thousandths int) Share {
	if thousandths == 0 {
		return None
	}
	return Share(thousandths)
}

// Thousandths is the reverse of [ShareOf].
func (s Share) Thousandths() int {
	switch s {
	case 0:
		return int(All)
	case None:
		return 0
	}
	return int(s)
}

// Percent returns the share in percent.
func (s Share) Percent() float64 {
	switch s {
	case 0:
		return 100
	case None:
		return 0
	}
	return float64(s) / float64(All/100)
}

// span is the range [from, to) of [position] values that a rule's share covers. The zero span covers all clients.
type span struct{ from, to Share }

func (s span) isSet() bool { return s.to != 0 }

func (s span) has(c *Client) bool {
	if !s.isSet() {
		return true
	}
	at := position(c)
	return at >= s.from && at < s.to
}

// position hashes a client's id, or its address if it has no id, to a number from 0 to All-1. The result must be the same in every
// process and version, or an upgrade would move clients.
func position(c *Client) Share {
	key := c.ClientID
	if key == "" {
		key = c.Source.String()
	}
	// Mix the hash again, so that the position is independent of the endpoint that the balancer chooses for the same key.
	h := uint64(balancer.KeyOf(key)) * 0x9e3779b97f4a7c15
	return Share((h >> 32) * uint64(All) >> 32)
}
