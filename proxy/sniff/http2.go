package sniff

import (
	"bytes"
	"strings"

	"golang.org/x/net/http2/hpack"
)

// Preface is how a client begins HTTP/2 (RFC 9113 section 3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// EmptySettings is a SETTINGS frame with which a server can begin. It changes nothing, and the client acknowledges it.
const EmptySettings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"

// Sizes, types and flags of HTTP/2 frames (RFC 9113 sections 4.1 and 6).
const (
	frameHeaderSize  = 9
	typeHeaders      = 1
	typeSettings     = 4
	typeContinuation = 9
	flagAck          = 0x01
	flagEndHeaders   = 0x04
	flagPadded       = 0x08
	flagPriority     = 0x20
	hpackTableSize   = 4096
)

// maxStart is how many bytes [StartOf] accepts. A client may fill its first flow-control window with 64 KiB of request data before it
// acknowledges the server's SETTINGS.
const maxStart = 128 << 10

// PrefaceComplete reports whether the check for [Preface] can be decided: b is long enough, or already differs from it.
func PrefaceComplete(b []byte) bool {
	return len(b) >= len(Preface) || !strings.HasPrefix(Preface, string(b))
}

// HTTP2Start is what the first bytes of an HTTP/2 connection show.
type HTTP2Start struct {
	Known   bool // the headers of the first request are complete
	Call    bool // that request is a gRPC call
	Ack     int  // the offset of the client's ACK of [EmptySettings], so that the caller can cut it out; 0 = none yet
	Invalid bool // the stream is not HTTP/2, or exceeds maxStart
}

// StartOf examines b, all bytes that a client has sent so far, to tell gRPC from other HTTP/2.
func StartOf(b []byte) (s HTTP2Start) {
	rest, hasPreface := bytes.CutPrefix(b, []byte(Preface))
	differsFromPreface := !hasPreface && PrefaceComplete(b)
	if s.Invalid = differsFromPreface || len(b) > maxStart; !hasPreface {
		return s
	}
	var block []byte
	for len(rest) >= frameHeaderSize {
		end := frameHeaderSize + (int(rest[0])<<16 | int(rest[1])<<8 | int(rest[2]))
		if len(rest) < end {
			break
		}
		kind, flags, payload := rest[3], rest[4], rest[frameHeaderSize:end]
		switch {
		case kind == typeSettings && flags&flagAck != 0 && len(payload) == 0 && s.Ack == 0:
			s.Ack = len(b) - len(rest)
		case s.Known: // Only the first request matters.
		case kind == typeHeaders:
			block, s.Known = bytes.Clone(fragment(payload, flags)), flags&flagEndHeaders != 0
		case kind == typeContinuation:
			block, s.Known = append(block, payload...), flags&flagEndHeaders != 0
		}
		rest = rest[end:]
	}
	s.Call = s.Known && isCall(block)
	return s
}

// fragment returns the header block fragment of a HEADERS frame, without padding and priority, or nil if the frame is malformed.
func fragment(payload []byte, flags byte) []byte {
	skip, padding := 0, 0
	if flags&flagPadded != 0 && len(payload) > 0 {
		skip, padding = 1, int(payload[0])
	}
	if flags&flagPriority != 0 {
		skip += 5
	}
	if skip+padding > len(payload) {
		return nil
	}
	return payload[skip : len(payload)-padding]
}

func isCall(block []byte) (call bool) {
	hpack.NewDecoder(hpackTableSize, func(f hpack.HeaderField) {
		if rest, ok := strings.CutPrefix(f.Value, "application/grpc"); ok && f.Name == "content-type" {
			call = !strings.HasPrefix(rest, "-") // application/grpc-web is ordinary HTTP
		}
	}).Write(block) // An error is left to the server that gets the connection.
	return call
}
