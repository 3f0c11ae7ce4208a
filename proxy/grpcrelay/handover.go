package grpcrelay

import (
	"errors"
	"slices"
	"time"

	"golang.org/x/net/http2/hpack"
)

// In an upgrade of mqedge, a client's connection is handed over to the next process at a moment without open calls. A busy connection has
// no such moment, so the frames of new calls are held back, undecoded, while the open calls finish. The next process handles them first.

// SavedClient is the HTTP/2 state of a connection without open calls. Fields are only ever added, because the other process
// may be another version.
type SavedClient struct {
	Preface      int  // bytes received of the connection preface
	GotSettings  bool // the client's first SETTINGS has been received
	LastStreamID uint32
	Closed       []SavedStream // the streams that were closed last, oldest first

	SendWindow       int64 // The window of the connection, granted by the client.
	SendStreamWindow int64 // The window of new streams, granted by the client.
	RecvWindow       int64 // The window of the connection, granted to the client.
	RecvStreamWindow int   // The window of new streams, granted to the client.
	Consumed         int64 // DATA bytes for which the client is still owed a WINDOW_UPDATE.

	// DecoderTable is the dynamic table for the client's header blocks, newest entry first.
	DecoderTable []hpack.HeaderField
	// The encoder's entries need not be saved. Indexes count from the newest entry, and the client evicts the oldest first, so an
	// encoder can continue with an empty table of the same size.
	EncoderSize   uint32
	EncoderResize bool   // the next block must announce EncoderSize
	EncoderLowest uint32 // the lowest size since the last block

	Input   []byte        // received and not handled: frames that were held back, and then a part of a frame
	HeldFor time.Duration // how long the first frame of Input has waited
}

// SavedStream says how a stream was closed.
type SavedStream struct {
	ID     uint32
	Reason uint8
}

// HandoverState is how far a connection is from its handover.
type HandoverState uint8

const (
	HandoverWaiting   HandoverState = iota // calls are open
	HandoverReady                          // [Client.Save] may be called
	HandoverStreaming                      // an open call is a streaming RPC, and might run forever
	HandoverClosing                        // the connection is closed, or is being drained
)

const (
	// maxHold bounds how long new calls wait for an open call with a deadline.
	maxHold = 2500 * time.Millisecond
	// streamingAge is the age at which a call counts as a streaming RPC, if it has no timeout or one above maxAwaitedTimeout.
	streamingAge = time.Second
	// maxAwaitedTimeout is the longest timeout of a call whose end is worth waiting for.
	maxAwaitedTimeout = time.Minute
	// maxHeldBytes bounds the frames that are held back for one connection.
	maxHeldBytes = 4 << 20
)

// heldFrames are the frames of new calls that wait for a handover.
type heldFrames struct {
	frames []byte
	since  int64 // Group.now when the first frame arrived
}

// PrepareHandover holds back new calls, so that open calls finish and [Client.HandoverState] becomes HandoverReady. It lasts until
// CancelHandover or HandedOver. While an open call is slow, new calls are served as usual, because they would miss their deadlines.
func (cl *Client) PrepareHandover() {
	if !cl.closed {
		cl.group.handovers[cl] = struct{}{}
		cl.handoverStep()
	}
}

// AwaitsHandover reports whether [Client.PrepareHandover] is in effect.
func (cl *Client) AwaitsHandover() bool {
	_, awaits := cl.group.handovers[cl]
	return awaits
}

// CancelHandover serves the calls that were held back, and all later ones.
func (cl *Client) CancelHandover() {
	delete(cl.group.handovers, cl)
	cl.stopHolding()
}

// HandedOver forgets a connection that another process serves from now on. Nothing is sent.
func (cl *Client) HandedOver() {
	cl.drain = drainClosing // Otherwise the end would count as the client's close.
	cl.Ended(errHandedOver)
}

var errHandedOver = errors.New("grpcrelay: the connection was handed over to another process")

// HandoverState reports whether the connection can be handed over. Call it after [Group.Flush], because unsent output prevents that.
func (cl *Client) HandoverState() HandoverState {
	switch {
	case cl.closed || cl.drain != notDraining:
		return HandoverClosing
	case len(cl.streams) == 0 && cl.headerBlockStreamID == 0 && len(cl.out) == 0:
		return HandoverReady
	case cl.hasStreamingRPC:
		return HandoverStreaming
	}
	return HandoverWaiting
}

// handoverStep starts holding back new calls, or stops doing so if an open call is slow.
func (cl *Client) handoverStep() {
	slow := false
	cl.hasStreamingRPC = false
	for _, c := range cl.streams {
		age := time.Duration(cl.group.now() - c.startedAt)
		if timeout := time.Duration(c.deadline - c.startedAt); c.deadline != 0 && timeout <= maxAwaitedTimeout {
			// A held call like c waits for c, and then takes as long again. That must fit into 90 % of the timeout, so c gets 45 %.
			slow = slow || age > min(timeout*9/20, maxHold)
		} else if age > streamingAge {
			slow, cl.hasStreamingRPC = true, true
		}
	}
	if slow {
		cl.stopHolding()
	} else {
		cl.intercept = cl.hold
	}
}

// hold holds back f if it belongs to a new call, and reports whether it did. Open calls still get their frames.
func (cl *Client) hold(f frame) bool {
	switch {
	case cl.headerBlockStreamID != 0: // a header block that began before must be completed
		return false
	case f.id <= cl.highestStreamID:
		if f.kind == frameHeaders { // HPACK blocks must be decoded in order, so the held blocks go first.
			cl.stopHolding()
		}
		return false
	case len(cl.held.frames)+frameHeaderSize+len(f.body) > maxHeldBytes:
		cl.stopHolding()
		return false
	case len(cl.held.frames) == 0:
		cl.held.since = cl.group.now()
	}
	cl.held.frames = append(appendFrameHeader(cl.held.frames, len(f.body), f.kind, f.flags, f.id), f.body...)
	return true
}

// stopHolding handles the frames that were held back.
func (cl *Client) stopHolding() {
	b := cl.held.frames
	cl.heldDelay = cl.heldFor()
	cl.intercept, cl.held = nil, heldFrames{}
	for len(b) > 0 && !cl.closed {
		n := frameHeaderSize + frameLength(b)
		if err := cl.receiveFrame(parseFrame(b[:n:n])); err != nil {
			cl.fail(err)
		}
		b = b[n:]
	}
	cl.heldDelay = 0
}

func (cl *Client) heldFor() time.Duration {
	if len(cl.held.frames) == 0 {
		return 0
	}
	return time.Duration(cl.group.now() - cl.held.since)
}

// Save returns the state of a connection that is HandoverReady. The connection must receive nothing until CancelHandover or HandedOver.
func (cl *Client) Save() SavedClient {
	s := SavedClient{
		Preface: cl.prefaceReceived, GotSettings: cl.gotSettings, LastStreamID: cl.highestStreamID,
		SendWindow: cl.sendWindow, SendStreamWindow: cl.initialWindow,
		RecvWindow: cl.recvWindow, RecvStreamWindow: cl.group.options.StreamWindow, Consumed: cl.consumed,
		DecoderTable: cl.dec.table(), EncoderSize: cl.enc.maxSize, EncoderResize: cl.enc.resize, EncoderLowest: cl.enc.lowestMaxSize,
		Input: slices.Concat(cl.held.frames, cl.partial), HeldFor: cl.heldFor(),
	}
	for i := max(cl.closedCount-len(cl.recentlyClosed), 0); i < cl.closedCount; i++ {
		r := cl.recentlyClosed[i%len(cl.recentlyClosed)]
		s.Closed = append(s.Closed, SavedStream{r.id, uint8(r.reason)})
	}
	return s
}

// RestoreClient adds a connection that another process has saved. Set its gate, and then call [Client.Continue].
func (g *Group) RestoreClient(w Writer, s SavedClient) *Client {
	cl := g.newClient(w)
	cl.prefaceReceived, cl.gotSettings, cl.highestStreamID, cl.idleSince = s.Preface, s.GotSettings, s.LastStreamID, g.now()
	cl.sendWindow, cl.initialWindow, cl.recvWindow, cl.consumed = s.SendWindow, s.SendStreamWindow, s.RecvWindow, s.Consumed
	cl.enc.maxSize, cl.enc.resize, cl.enc.lowestMaxSize = s.EncoderSize, s.EncoderResize, s.EncoderLowest
	for _, r := range s.Closed {
		cl.recordClosed(r.ID, closeReason(r.Reason))
	}
	if s.RecvStreamWindow != g.options.StreamWindow {
		cl.announceStreamWindow()
	}
	if err := cl.dec.restore(s.DecoderTable); err != nil {
		cl.fail(err)
	}
	if s.Preface < 0 { // Corrupt state: Receive would read outside the preface.
		cl.fail(errors.New("the saved position in the connection preface is negative"))
	}
	return cl
}

// Continue handles the input that the previous process has left. The time that calls have waited there counts towards their deadlines.
func (cl *Client) Continue(s SavedClient) {
	cl.heldDelay = s.HeldFor
	cl.Receive(s.Input)
	cl.heldDelay = 0
}

// SavedHeader is the header of a request, for [NewHeader] in another process.
type SavedHeader struct {
	Path   string
	Fields []hpack.HeaderField
}

// Save returns the parts of the header that an [OwnCall] needs.
func (h *Header) Save() SavedHeader { return SavedHeader{h.path, h.fields} }
