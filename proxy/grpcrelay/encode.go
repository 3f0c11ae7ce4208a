package grpcrelay

import (
	"strconv"
	"time"

	"golang.org/x/net/http2/hpack"
)

// encoder encodes header blocks for one peer: RFC 7541. It does not use Huffman codes, which cost more time than they
// save.
//
// Only fields whose values repeat enter the dynamic table, so that unique values do not evict them. A block that did
// not change the table is cached.
type encoder struct {
	index  map[pair]uint64 // numbers of the entries
	table  []pair          // oldest first
	first  uint64          // number of table[0]
	size   uint32
	max    uint32
	resize bool   // the next block must announce max, after lowest
	lowest uint32 // since the last block
	blocks map[cacheKey]cachedBlock
}

type pair struct{ name, value string }

// blockKey has everything that determines a block.
type blockKey struct {
	header          *Header
	path, authority string
	form            blockForm
}

// cacheKey finds a cached block. Path and authority rarely differ for it, so only the latest block is cached.
type cacheKey struct {
	header *Header
	form   blockForm
}

type cachedBlock struct {
	path, authority string
	block           []byte
}

type blockForm uint8

const (
	formRequest      blockForm = iota // POST, :scheme http
	formRequestTLS                    // :scheme https
	formResponse                      // :status 200 and fields
	formTrailers                      // fields alone
	formTrailersOnly                  // :status 200, content-type and fields
)

// Indexes in the static table: RFC 7541, appendix A.
const (
	staticAuthority   = 1
	staticPost        = 3
	staticPath        = 4
	staticHTTP        = 6
	staticHTTPS       = 7
	static200         = 8
	staticContentType = 31
	staticUserAgent   = 58
	staticCount       = 61
)

func newEncoder() encoder { return encoder{max: tableSize} }

// block appends the header block for key.
func (e *encoder) block(b []byte, key blockKey) []byte {
	if c, ok := e.blocks[cacheKey{key.header, key.form}]; ok && c.path == key.path && c.authority == key.authority {
		return append(b, c.block...)
	}
	cacheable := key.header.shared && !e.resize
	known, start := e.first+uint64(len(e.table)), len(b)
	b = e.begin(b)
	h := key.header
	switch key.form {
	case formRequest, formRequestTLS:
		b = append(b, 0x80|staticPost)
		if key.form == formRequestTLS {
			b = append(b, 0x80|staticHTTPS)
		} else {
			b = append(b, 0x80|staticHTTP)
		}
		b = e.field(b, ":path", key.path, false)
		b = e.field(b, ":authority", key.authority, false)
		b = e.field(b, "te", "trailers", false)
	case formResponse:
		b = append(b, 0x80|static200)
	case formTrailersOnly:
		b = append(b, 0x80|static200)
		if !hasField(h.fields, "content-type") {
			b = e.field(b, "content-type", grpcContent, false)
		}
	}
	for i := range h.fields {
		// A provider's trailers-only response has a content-type, which does not belong into trailers that follow a header.
		if f := &h.fields[i]; key.form != formTrailers || h.pseudo == 0 || f.Name != "content-type" {
			b = e.field(b, f.Name, f.Value, f.Sensitive)
		}
	}
	if cacheable && e.first+uint64(len(e.table)) == known && len(b)-start <= blockKeptSize {
		if e.blocks == nil || len(e.blocks) >= blocksKept {
			e.blocks = make(map[cacheKey]cachedBlock)
		}
		e.blocks[cacheKey{key.header, key.form}] = cachedBlock{key.path, key.authority, append([]byte(nil), b[start:]...)}
	}
	return b
}

// status appends trailers with a status of the relay, or a trailers-only response if only is set.
func (e *encoder) status(b []byte, only bool, s status) []byte {
	b = e.begin(b)
	if only {
		b = append(b, 0x80|static200)
		b = e.field(b, "content-type", grpcContent, false)
	}
	b = e.field(b, "grpc-status", codeText(s.code), false)
	if s.text != "" {
		b = e.field(b, "grpc-message", escapeMessage(s.text), false)
	}
	return b
}

// httpStatus appends the header of a response that is not gRPC.
func (e *encoder) httpStatus(b []byte, code int) []byte {
	b = e.begin(b)
	return e.field(b, ":status", strconv.Itoa(code), false)
}

// timeout appends grpc-timeout. Its value differs in every call, so it does not enter the table.
func (*encoder) timeout(b []byte, d time.Duration) []byte {
	const name = "grpc-timeout"
	b = append(b, 0, byte(len(name)))
	b = append(b, name...)
	at := len(b)
	b = appendTimeout(append(b, 0), d)
	b[at] = byte(len(b) - at - 1)
	return b
}

// begin announces a change of the table size, which must come first in a block. If the size was smaller in between, both
// sizes must be announced: RFC 7541, section 4.2. The smaller one is announced as 0, because some decoders accept a
// second change only with an empty table.
func (e *encoder) begin(b []byte) []byte {
	if !e.resize {
		return b
	}
	e.resize = false
	if e.lowest < e.max {
		e.evict(0)
		b = append(b, 0x20)
	}
	return appendInt(b, 0x20, 5, uint64(e.max))
}

// limit applies the table size that the peer allows.
func (e *encoder) limit(n uint32) {
	n = min(n, tableSize)
	if n == e.max && !e.resize {
		return
	}
	if !e.resize || n < e.lowest {
		e.lowest = n
	}
	e.max, e.resize = n, true
	e.evict(n)
	clear(e.blocks)
}

func (e *encoder) field(b []byte, name, value string, sensitive bool) []byte {
	if sensitive || !repeats(name, value) {
		first := byte(0)
		if sensitive {
			first = 0x10
		}
		return appendText(e.name(b, first, 4, name), value)
	}
	p := pair{name, value}
	if n, ok := e.index[p]; ok {
		return appendInt(b, 0x80, 7, staticCount+e.first+uint64(len(e.table))-n)
	}
	size := hpack.HeaderField{Name: name, Value: value}.Size()
	if size > e.max {
		return appendText(e.name(b, 0, 4, name), value)
	}
	b = appendText(e.name(b, 0x40, 6, name), value)
	e.evict(e.max - size)
	if e.index == nil {
		e.index = make(map[pair]uint64)
	}
	e.index[p] = e.first + uint64(len(e.table))
	e.table = append(e.table, p)
	e.size += size
	clear(e.blocks)
	return b
}

// evict removes entries until the table is not larger than size.
func (e *encoder) evict(size uint32) {
	n := 0
	for e.size > size {
		p := e.table[n]
		e.size -= hpack.HeaderField{Name: p.name, Value: p.value}.Size()
		delete(e.index, p)
		n++
	}
	if n > 0 {
		e.first += uint64(n)
		e.table = append(e.table[:0], e.table[n:]...)
	}
}

func (*encoder) name(b []byte, first byte, bits int, name string) []byte {
	switch name {
	case ":authority":
		return appendInt(b, first, bits, staticAuthority)
	case ":path":
		return appendInt(b, first, bits, staticPath)
	case ":status":
		return appendInt(b, first, bits, static200)
	case "content-type":
		return appendInt(b, first, bits, staticContentType)
	case "user-agent":
		return appendInt(b, first, bits, staticUserAgent)
	}
	return appendText(append(b, first), name)
}

// repeats reports whether a field is likely to be sent again.
func repeats(name, value string) bool {
	switch name {
	case ":path", ":authority", "te", "content-type", "user-agent", "grpc-encoding",
		"grpc-accept-encoding", "grpc-message-type", "grpc-status", "server":
		return len(value) <= 256
	case "grpc-message":
		return value == ""
	}
	return false
}

func appendInt(b []byte, first byte, bits int, n uint64) []byte {
	prefixMax := uint64(1)<<bits - 1
	if n < prefixMax {
		return append(b, first|byte(n))
	}
	b = append(b, first|byte(prefixMax))
	for n -= prefixMax; n >= 0x80; n >>= 7 {
		b = append(b, 0x80|byte(n))
	}
	return append(b, byte(n))
}

func appendText(b []byte, s string) []byte {
	return append(appendInt(b, 0, 7, uint64(len(s))), s...)
}
