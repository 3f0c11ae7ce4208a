package sniff

import (
	"bytes"
	"strings"

	"golang.org/x/net/http2/hpack"
)

// Preface is how a client begins HTTP/2 (RFC 9113 section 3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// EmptySettings is a frame with which a server can begin. It changes nothing, and the client acknowledges it.
const EmptySettings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"

// Of frames (RFC 9113 sections 4.1 and 6.2).
const (
	frameHeader       = 9
	frameHeaders      = 1
	frameSettings     = 4
	frameContinuation = 9
	flagAck           = 0x01
	flagEndHeaders    = 0x04
	flagPadded        = 0x08
	flagPriority      = 0x20
	tableSize         = 4096
)

// maxStart is how many bytes are searched. A client may fill its first window of 64 KiB before it acknowledges settings.
const maxStart = 128 << 10

// PrefaceComplete reports whether b has the preface of HTTP/2, or enough to show that it begins with something else.
func PrefaceComplete(b []byte) bool {
	return len(b) >= len(Preface) || !strings.HasPrefix(Preface, string(b))
}

// HTTP2Start is what the first bytes of an HTTP/2 connection show.
type HTTP2Start struct {
	Known   bool // the head of the first request has come
	Call    bool // that request is a gRPC call
	Ack     int  // where the first acknowledgement of settings begins; 0 = none has come
	Invalid bool // it is not HTTP/2, or so long that no more should be read
}

// StartOf examines b, the stream so far.
func StartOf(b []byte) (s HTTP2Start) {
	rest, ok := bytes.CutPrefix(b, []byte(Preface))
	if s.Invalid = !ok && PrefaceComplete(b) || len(b) > maxStart; !ok {
		return s
	}
	var block []byte
	for len(rest) >= frameHeader {
		end := frameHeader + (int(rest[0])<<16 | int(rest[1])<<8 | int(rest[2]))
		if len(rest) < end {
			break
		}
		kind, flags, payload := rest[3], rest[4], rest[frameHeader:end]
		switch {
		case kind == frameSettings && flags&flagAck != 0 && len(payload) == 0 && s.Ack == 0:
			s.Ack = len(b) - len(rest)
		case s.Known:
		case kind == frameHeaders:
			block, s.Known = bytes.Clone(fragment(payload, flags)), flags&flagEndHeaders != 0
		case kind == frameContinuation:
			block, s.Known = append(block, payload...), flags&flagEndHeaders != 0
		}
		rest = rest[end:]
	}
	s.Call = s.Known && isCall(block)
	return s
}

// fragment returns the part of a HEADERS frame that has fields, or nil if the frame is malformed.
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
	hpack.NewDecoder(tableSize, func(f hpack.HeaderField) {
		if rest, ok := strings.CutPrefix(f.Value, "application/grpc"); ok && f.Name == "content-type" {
			call = !strings.HasPrefix(rest, "-") // application/grpc-web is ordinary HTTP
		}
	}).Write(block) // whoever serves the connection reports an invalid block
	return call
}
