package grpcrelay

import "encoding/binary"

// frameType is the type of an HTTP/2 frame: RFC 9113, section 6.
type frameType uint8

const (
	frameData frameType = iota
	frameHeaders
	framePriority
	frameRSTStream
	frameSettings
	framePushPromise
	framePing
	frameGoAway
	frameWindowUpdate
	frameContinuation
)

const (
	noFlags        = 0
	flagEndStream  = 0x1 // DATA, HEADERS
	flagAck        = 0x1 // SETTINGS, PING
	flagEndHeaders = 0x4
	flagPadded     = 0x8
	flagPriority   = 0x20
)

const (
	settingHeaderTableSize      = 1
	settingEnablePush           = 2
	settingMaxConcurrentStreams = 3
	settingInitialWindowSize    = 4
	settingMaxFrameSize         = 5
	settingMaxHeaderListSize    = 6
)

const (
	preface             = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	frameHeaderSize     = 9
	settingSize         = 6
	connStreamID        = 0
	maxFrame            = 16384 // the minimum that every peer must accept, and our own limit
	minFrameSizeSetting = maxFrame
	maxFrameSizeSetting = 1<<24 - 1
	maxWindow           = 1<<31 - 1
	maxStreamID         = 1<<31 - 1
	defaultWindow       = 65535 // before any SETTINGS or WINDOW_UPDATE
)

// frame is a complete received frame. Its body is valid only until the next frame is parsed.
type frame struct {
	kind  frameType
	flags uint8
	id    uint32
	body  []byte
}

// errorCode is used in RST_STREAM and GOAWAY: RFC 9113, section 7.
type errorCode uint32

const (
	codeNoError errorCode = iota
	codeProtocol
	codeInternal
	codeFlowControl
	codeSettingsTimeout
	codeStreamClosed
	codeFrameSize
	codeRefusedStream
	codeCancel
	codeCompression
	codeConnect
	codeEnhanceYourCalm
	codeInadequateSecurity
	codeHTTP11
)

// connError closes a connection, streamError resets one stream.
type connError struct {
	code errorCode
	text string
}

func (e connError) Error() string { return e.text }

type streamError struct {
	id   uint32
	code errorCode
	text string
}

func (e streamError) Error() string { return e.text }

func frameLength(b []byte) int { return int(b[0])<<16 | int(b[1])<<8 | int(b[2]) }

func parseFrame(b []byte) frame {
	return frame{
		kind:  frameType(b[3]),
		flags: b[4],
		id:    binary.BigEndian.Uint32(b[5:]) & maxStreamID,
		body:  b[frameHeaderSize:],
	}
}

// unpad removes the padding and, in HEADERS, the priority.
func (f *frame) unpad() error {
	if f.flags&flagPadded != 0 {
		if len(f.body) == 0 {
			return connError{codeFrameSize, "a padded frame has no pad length"}
		}
		pad := int(f.body[0])
		f.body = f.body[1:]
		if pad > len(f.body) {
			return connError{codeProtocol, "the padding is longer than the frame"}
		}
		f.body = f.body[:len(f.body)-pad]
	}
	if f.kind == frameHeaders && f.flags&flagPriority != 0 {
		if len(f.body) < 5 {
			return connError{codeFrameSize, "HEADERS is too short for its priority"}
		}
		dependsOn := binary.BigEndian.Uint32(f.body) & maxStreamID
		f.body = f.body[5:]
		if dependsOn == f.id {
			return streamError{f.id, codeProtocol, "a stream depends on itself"}
		}
	}
	return nil
}

func appendFrameHeader(b []byte, n int, kind frameType, flags uint8, id uint32) []byte {
	return append(b, byte(n>>16), byte(n>>8), byte(n), byte(kind), flags,
		byte(id>>24), byte(id>>16), byte(id>>8), byte(id))
}

func appendReset(b []byte, id uint32, code errorCode) []byte {
	b = appendFrameHeader(b, 4, frameRSTStream, 0, id)
	return binary.BigEndian.AppendUint32(b, uint32(code))
}

func appendWindowUpdate(b []byte, id uint32, n int64) []byte {
	b = appendFrameHeader(b, 4, frameWindowUpdate, 0, id)
	return binary.BigEndian.AppendUint32(b, uint32(n))
}

func appendGoAway(b []byte, lastStreamID uint32, code errorCode, debugData string) []byte {
	b = appendFrameHeader(b, 8+len(debugData), frameGoAway, 0, 0)
	b = binary.BigEndian.AppendUint32(b, lastStreamID)
	b = binary.BigEndian.AppendUint32(b, uint32(code))
	return append(b, debugData...)
}

func appendSetting(b []byte, key uint16, value uint32) []byte {
	b = binary.BigEndian.AppendUint16(b, key)
	return binary.BigEndian.AppendUint32(b, value)
}

// endHeaders completes a header block that was appended after a framePlaceholder at start. It makes one HEADERS frame,
// and CONTINUATION frames if the block is larger than maxSize.
func endHeaders(b []byte, start, maxSize int, id uint32, flags uint8) []byte {
	n := len(b) - start - frameHeaderSize
	if n <= maxSize {
		appendFrameHeader(b[:start], n, frameHeaders, flags|flagEndHeaders, id)
		return b
	}
	block := append([]byte(nil), b[start+frameHeaderSize:]...)
	b = b[:start]
	kind := frameHeaders
	for len(block) > maxSize {
		b = append(appendFrameHeader(b, maxSize, kind, flags, id), block[:maxSize]...)
		block = block[maxSize:]
		kind, flags = frameContinuation, 0
	}
	return append(appendFrameHeader(b, len(block), kind, flags|flagEndHeaders, id), block...)
}

var framePlaceholder [frameHeaderSize]byte
