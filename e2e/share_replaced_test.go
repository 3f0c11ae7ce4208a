package e2e

import (
	"strings"
	"syscall"
	"testing"
)

// marks counts the marks of abandoned shares, which are the only records of these tests whose kind has no label of its own.
const marks = `mqedge_gossip_facts{kind="other"}`

func TestLongADroppedShareDoesNotReturnAfterTheEdgesAreReplaced(t *testing.T) {
	t.Parallel()
	for name, signal := range map[string]syscall.Signal{"the old edge stops": syscall.SIGTERM, "the old edge crashes": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			droppedShareStaysDropped(t, mqedge, signal)
		})
	}
}

func TestCompatADroppedShareDoesNotReturnAfterThePreviousReleaseIsReplaced(t *testing.T) {
	t.Parallel()
	droppedShareStaysDropped(t, previousProgram(t), syscall.SIGTERM)
}

// droppedShareStaysDropped replaces an edge twice, as a container is replaced: to make a share permanent, and to go back to the first file.
func droppedShareStaysDropped(t *testing.T, firstProgram string, signal syscall.Signal) {
	s := newSite(t)
	agent := s.agentWith("") // The edges join through it.
	withShare := func(program, share string) *edge {
		e := s.prepare(strings.Replace(s.config(), "share: 0%", "share: "+share, 1)).withProgram(program)
		e.launch()
		e.awaitReady()
		return e
	}
	first := withShare(firstProgram, "0%")
	first.ownCommand("route", "mqtt", "next", "100%")
	agent.awaitMetric(`mqedge_gossip_facts{kind="share"}`, 1)

	second := withShare(mqedge, "100%")
	second.awaitMetric(`mqedge_gossip_facts{kind="share"}`, 1)
	second.awaitMetric(marks, 0) // The first edge has objected.

	// While the first edge uses the share, a further edge with the same file adopts it.
	further := withShare(mqedge, "0%")
	further.awaitShare("next", 100)
	further.signal(syscall.SIGTERM)
	further.exit()

	first.signal(signal)
	first.exit()
	agent.awaitMetric(marks, 1)
	third := withShare(mqedge, "0%")
	third.awaitLog("using the share in the file", "listener=mqtt")
	third.awaitShare("next", 0)
}
