package ws

import (
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf8"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

const (
	// maxFixedHeader is the size of a packet's type and the longest encoding of its length (MQTT 5.0 section 2.1.1).
	maxFixedHeader = 5
	// maxPongBytes limits the pongs that wait for a client. Beyond that the older pongs are dropped, which RFC 6455 section 5.5.3
	// permits. A client that pings and never reads could otherwise fill the memory.
	maxPongBytes = 4 << 10
)

// Terminator converts between a client's MQTT over WebSocket and an endpoint's (broker's) plain MQTT. It removes the frames from what the
// client sends, and puts each packet of the endpoint into a frame of its own. Payloads are streamed: a frame's header is sent as soon as
// the packet's length is known, so the Terminator never holds a message.
//
// The Terminator also answers pings and close frames. Such a reply cannot be inserted into a frame, so it waits until the current packet
// has passed. [Terminator.FromServer] adds waiting replies after each packet, and [Terminator.Reply] returns them while no packet passes.
//
// It is not safe for concurrent use.
type Terminator struct {
	client  frameParser
	control []byte // The payload of the client's current control frame, as far as it has come.

	head       []byte // The beginning of a packet for the client, while its length is incomplete.
	pongs      []byte // The pong frames that wait to be sent.
	leftToSend uint32 // How many bytes of the current frame to the client are still to come.

	closeCode uint16 // The code of the close frame that waits to be sent, or 0.
	opcode    byte   // The opcode of the client's current frame.
	finished  bool   // The close frame has been sent, and nothing may follow it (RFC 6455 section 5.5.1).
}

// NewTerminator returns a Terminator that begins at the client's first frame.
func NewTerminator() *Terminator { return &Terminator{client: frameParser{flags: sentByClient}} }

// FromClient appends to dst the MQTT bytes that the client's next bytes carry. Frames and packets may end anywhere in p. FromClient returns
// the same error as [Terminator.Err]. After a close frame or an invalid frame, the result still has the bytes that preceded that frame.
func (t *Terminator) FromClient(dst, p []byte) ([]byte, error) {
	f := &t.client
	for len(p) > 0 && !f.stopped() {
		switch {
		case f.state != inPayload: // Within a frame's header.
			f.parseHeaderByte(p[0])
			p = p[1:]
		case f.left == 0: // The previous payload has ended, so a new frame begins.
			t.opcode = p[0] & opcodeBits
			f.parseHeaderByte(p[0])
			p = p[1:]
		case f.flags&inControlFrame != 0:
			t.control, p = f.appendPayload(t.control, p)
		default:
			dst, p = f.appendPayload(dst, p)
		}
		frameEnded := f.state == closed || f.state == inPayload && f.left == 0
		switch {
		case f.broken():
			t.answerInvalidFrame()
		case frameEnded && f.flags&inControlFrame != 0:
			t.answerControlFrame()
		}
	}
	return dst, t.Err()
}

// Err returns nil while the client may send more. It returns [io.EOF] after the client's close frame, even a faulty one, and [ErrText] or
// [ErrProtocol] after any other frame that breaks the rules.
func (t *Terminator) Err() error {
	if t.client.state == closed {
		return io.EOF
	}
	return t.client.err()
}

// FromServer appends to dst the frames for the endpoint's next bytes. It drops those bytes once the client has been sent a close frame.
func (t *Terminator) FromServer(dst, p []byte) (_ []byte, err error) {
	for len(p) > 0 && !t.finished {
		if t.leftToSend == 0 {
			if dst, err = t.beginFrame(dst, p); t.leftToSend == 0 {
				return dst, err
			}
		}
		n := min(len(p), int(t.leftToSend))
		dst = append(dst, p[:n]...)
		p = p[n:]
		t.leftToSend -= uint32(n)
		dst = t.appendReplies(dst)
	}
	return dst, nil
}

// Reply returns the pongs and the close frame that the client is to get now, or nil.
func (t *Terminator) Reply() []byte { return t.appendReplies(nil) }

// Finish returns the last bytes for a client whose connection ends: the waiting replies, and then final. final must be frames that end with
// a close frame; if it is empty, a normal close frame is sent. Finish omits final if a waiting reply is a close frame. It returns nil if a
// close frame was already sent, or if a packet was only partly sent.
func (t *Terminator) Finish(final []byte) []byte {
	last := t.Reply()
	if !t.maySend() {
		return last
	}
	t.finished = true
	if len(final) == 0 {
		return AppendClose(last, CloseNormal)
	}
	return append(last, final...)
}

// Buffered returns how much memory is held. It is 0 for an idle connection.
func (t *Terminator) Buffered() int { return cap(t.control) + cap(t.head) + cap(t.pongs) }

// beginFrame appends the header of the frame for the packet that begins with t.head and p, and sets t.leftToSend. If p ends before the
// packet's length is known, beginFrame keeps all of p in t.head, and t.leftToSend stays 0.
func (t *Terminator) beginFrame(dst, p []byte) ([]byte, error) {
	var space [maxFixedHeader]byte
	n := copy(space[:], t.head)
	n += copy(space[n:], p)
	_, size, err := mqtt.Sizes(space[:n])
	if err == mqtt.ErrIncomplete {
		t.head = append(t.head, p...)
		return dst, nil
	}
	if err != nil {
		t.head = bytes.Clone(space[:n]) // So no later bytes pass either.
		return dst, err
	}
	dst = append(appendServerHeader(dst, size), t.head...)
	t.leftToSend = uint32(size - len(t.head))
	t.head = nil
	return dst, nil
}

// maySend reports whether a frame of the Terminator's own may be sent to the client now.
func (t *Terminator) maySend() bool { return t.leftToSend == 0 && !t.finished }

func (t *Terminator) appendReplies(dst []byte) []byte {
	if !t.maySend() {
		return dst
	}
	dst = append(dst, t.pongs...)
	t.pongs = nil
	if t.closeCode != 0 {
		dst = AppendClose(dst, t.closeCode)
		t.finished = true
	}
	return dst
}

// answerInvalidFrame prepares the close frame for a frame with an invalid header. An invalid close frame still counts as an orderly
// close, so that the endpoint gets the client's last messages. For example, Paho C 1.3.1 does not mask its close frame.
func (t *Terminator) answerInvalidFrame() {
	t.closeCode = CloseCode(t.client.err())
	if t.opcode == opClose {
		t.client.state = closed
	}
}

// answerControlFrame prepares the reply to the control frame that has just ended. A pong needs none.
func (t *Terminator) answerControlFrame() {
	payload := t.control
	t.control = nil
	switch t.opcode {
	case opPing:
		if len(t.pongs) >= maxPongBytes {
			t.pongs = t.pongs[:0]
		}
		t.pongs = appendServerPong(t.pongs, payload)
	case opClose:
		t.closeCode = closeCodeFor(payload)
	}
}

// closeCodeFor returns the code that answers a close frame with this payload. For a valid payload, that is the client's own code, which a
// browser reports to its page (RFC 6455 sections 5.5.1 and 7.1.5).
func closeCodeFor(payload []byte) uint16 {
	switch {
	case len(payload) == 0:
		return CloseNormal
	case len(payload) == 1, !isValidCloseCode(binary.BigEndian.Uint16(payload)):
		return CloseProtocolError
	case !utf8.Valid(payload[2:]):
		return CloseInvalidData
	}
	return binary.BigEndian.Uint16(payload)
}

// isValidCloseCode reports whether a close frame may carry this code (RFC 6455 section 7.4, and the IANA registry of close codes). The
// codes 1004 to 1006 and 1015 are reserved, and those from 3000 belong to libraries and applications.
func isValidCloseCode(code uint16) bool {
	return 1000 <= code && code <= 1003 || 1007 <= code && code <= 1014 || 3000 <= code && code <= 4999
}
