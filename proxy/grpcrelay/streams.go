package grpcrelay

import (
	"maps"
	"slices"
)

// closedStream records how a client's stream was closed. That decides whether a late frame on the stream is ignored or an error
// (RFC 9113, section 5.1).
type closedStream struct {
	id     uint32
	reason closeReason
}

type closeReason uint8

const (
	neverOpen    closeReason = iota // or closed too long ago
	closedByBoth                    // END_STREAM in both directions
	closedByPeer                    // RST_STREAM from the client
	closedByUs                      // RST_STREAM from mqedge
)

// sortedStreams returns the streams in the order of their IDs. It returns a copy, so that a loop over it may end streams.
func sortedStreams[T any](streams map[uint32]T) []T {
	all := make([]T, 0, len(streams))
	for _, id := range slices.Sorted(maps.Keys(streams)) {
		all = append(all, streams[id])
	}
	return all
}

// streamFailed resets a stream after a protocol error of the client.
func (cl *Client) streamFailed(e streamError) {
	cl.group.stats.Malformed++
	if c := cl.streams[e.id]; c != nil {
		cl.removeStream(c, closedByUs)
		c.cancel()
	}
	if e.id%2 == 1 { // Clients' streams have odd IDs.
		cl.highestStreamID = max(cl.highestStreamID, e.id)
	}
	cl.recordClosed(e.id, closedByUs)
	cl.sendReset(e.id, e.code)
	if err := cl.countReset(); err != nil {
		cl.fail(err)
	}
}

// endUnfinishedRequest resets a stream whose response is complete while the client still sends.
func (cl *Client) endUnfinishedRequest(c *Call) {
	cl.sendReset(c.id, codeNoError)
	cl.removeStream(c, closedByUs)
}

func (cl *Client) removeStream(c *Call, reason closeReason) {
	if cl.streams[c.id] != c {
		return
	}
	delete(cl.streams, c.id)
	cl.recordClosed(c.id, reason)
	cl.group.wheel.remove(c)
	cl.group.endedCalls = append(cl.group.endedCalls, c)
	if len(cl.streams) == 0 {
		cl.idleSince = cl.group.now()
		cl.drainStep()
	}
}

func (cl *Client) recordClosed(id uint32, reason closeReason) {
	cl.recentlyClosed[cl.closedCount%len(cl.recentlyClosed)] = closedStream{id, reason}
	cl.closedCount++
}

// closeReasonOf returns how a stream was closed. If mqedge has reset a closed stream, closedByUs wins as the highest value.
func (cl *Client) closeReasonOf(id uint32) closeReason {
	reason := neverOpen
	for _, r := range cl.recentlyClosed {
		if r.id == id {
			reason = max(reason, r.reason)
		}
	}
	return reason
}

// closeStreams cancels the calls of a connection that has ended, and removes the connection from its group.
func (cl *Client) closeStreams() {
	if ce, ok := cl.err.(connError); ok && ce.code != codeNoError {
		cl.group.stats.Faults++
	}
	if cl.err == errBlockTooLarge || cl.err == errFieldTooLarge {
		const unknownAuthority, unknownPath = "", ""
		cl.reportTooLarge(unknownAuthority, unknownPath)
	}
	delete(cl.group.clients, cl)
	delete(cl.group.draining, cl)
	delete(cl.group.handovers, cl)
	delete(cl.group.aged.since, cl)
	cl.held = heldFrames{}
	for _, c := range sortedStreams(cl.streams) {
		cl.removeStream(c, closedByPeer)
		c.cancel()
	}
}
