package grpcrelay

import (
	"maps"
	"slices"
)

// recentStream remembers how a stream was closed, because that decides what late frames mean.
type recentStream struct {
	id     uint32
	reason closeReason
}

type closeReason uint8

const (
	neverOpen closeReason = iota
	closedByBoth
	closedByPeer
	closedByUs
)

// inOrder returns a copy of the streams of a connection, sorted by their IDs, for loops that end streams.
func inOrder[T any](streams map[uint32]T) []T {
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
	if e.id%2 == 1 {
		cl.lastID = max(cl.lastID, e.id)
	}
	cl.recordClosed(e.id, closedByUs)
	cl.reset(e.id, e.code)
	if err := cl.countReset(); err != nil {
		cl.fail(err)
	}
}

// endUnfinishedRequest resets a stream whose response is complete while the client still sends.
func (cl *Client) endUnfinishedRequest(c *Call) {
	cl.reset(c.id, codeNoError)
	cl.removeStream(c, closedByUs)
}

// removeStream removes a stream that is closed on both sides.
func (cl *Client) removeStream(c *Call, how closeReason) {
	if cl.streams[c.id] != c {
		return
	}
	delete(cl.streams, c.id)
	cl.recordClosed(c.id, how)
	cl.group.wheel.remove(c)
	cl.group.deadCalls = append(cl.group.deadCalls, c)
	if len(cl.streams) == 0 {
		cl.idleSince = cl.group.now()
		cl.drainStep()
	}
}

func (cl *Client) recordClosed(id uint32, how closeReason) {
	cl.recent[cl.recentAt%len(cl.recent)] = recentStream{id, how}
	cl.recentAt++
}

func (cl *Client) closeReasonOf(id uint32) closeReason {
	how := neverOpen
	for _, r := range cl.recent {
		if r.id == id {
			how = max(how, r.reason)
		}
	}
	return how
}

func (cl *Client) closeStreams() {
	if ce, ok := cl.err.(connError); ok && ce.code != codeNoError {
		cl.group.stats.Faults++
	}
	if cl.err == errBlockTooLarge || cl.err == errFieldTooLarge {
		cl.reportTooLarge("", "")
	}
	delete(cl.group.clients, cl)
	delete(cl.group.draining, cl)
	delete(cl.group.handovers, cl)
	delete(cl.group.aged.since, cl)
	cl.held = heldFrames{}
	for _, c := range inOrder(cl.streams) {
		cl.removeStream(c, closedByPeer)
		c.cancel()
	}
}
