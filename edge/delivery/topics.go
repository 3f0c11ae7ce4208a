package delivery

import (
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy/probe"
)

// topics names the topics of one check. A topic names the sender and the receiver, because a hook may change payloads. Both are named by
// the index of their link, the check's connection to a node. There are no wildcards, since a broker may forbid them.
type topics struct {
	prefix string // It ends with a slash.
	links  int    // The highest number of links that have existed at the same time.
}

func (t topics) toAll(from int) string { return t.prefix + strconv.Itoa(from) + "/all" }

func (t topics) toOne(from, to int) string {
	return t.prefix + strconv.Itoa(from) + "/" + strconv.Itoa(to)
}

// private returns a new topic that no link subscribes to. It has as many levels as the others, so the same permissions apply.
func (t topics) private() string { return t.prefix + probe.RandomName() + "/all" }

// receivedBy returns the topics that a link subscribes to.
func (t topics) receivedBy(index int) (all []string) {
	isLargeCluster := t.links > maxSmallCluster // In a large cluster, most rounds send messages to a single node; see [rounds].
	for from := range t.links {
		all = append(all, t.toAll(from))
		if isLargeCluster && from != index {
			all = append(all, t.toOne(from, index))
		}
	}
	return all
}

// sender returns the index of the link that has published to a topic. An automatic subscription may bring other topics too.
func (t topics) sender(topic string) (index int, ok bool) {
	levels, isOwn := strings.CutPrefix(topic, t.prefix)
	from, _, _ := strings.Cut(levels, "/")
	index, err := strconv.Atoi(from)
	return index, isOwn && err == nil
}
