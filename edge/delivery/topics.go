package delivery

import (
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy/probe"
)

// topics names the topics of one check. A topic names the sender and the receiver, because a hook may change payloads. Both are named by a slot,
// which is a number from 0 that a link has for its lifetime. There are no wildcards, since a broker may forbid them.
type topics struct {
	prefix string // It ends with a slash.
	slots  int    // The number of slots that have been in use at the same time.
}

func (t topics) toAll(from int) string { return t.prefix + strconv.Itoa(from) + "/all" }

func (t topics) toOne(from, to int) string {
	return t.prefix + strconv.Itoa(from) + "/" + strconv.Itoa(to)
}

// private returns a new topic that no link subscribes to. It has as many levels as the others, so the same permissions apply.
func (t topics) private() string { return t.prefix + probe.RandomName() + "/all" }

// receivedBy returns the topics that a link subscribes to.
func (t topics) receivedBy(slot int) (all []string) {
	hasSmallRounds := t.slots > maxAlwaysFull
	for from := range t.slots {
		all = append(all, t.toAll(from))
		if hasSmallRounds && from != slot {
			all = append(all, t.toOne(from, slot))
		}
	}
	return all
}

// sender returns the slot that has published to a topic. An automatic subscription may bring other topics too.
func (t topics) sender(topic string) (slot int, ok bool) {
	levels, isOwn := strings.CutPrefix(topic, t.prefix)
	from, _, _ := strings.Cut(levels, "/")
	slot, err := strconv.Atoi(from)
	return slot, isOwn && err == nil
}
