package grpcrelay

import (
	"strconv"
	"time"

	"golang.org/x/net/http2/hpack"
)

// encoder encodes the HPACK header blocks (RFC 7541) of one connection. It does not use Huffman codes, which cost more time than they save.
//
// Only fields whose values repeat enter the dynamic table, so that unique values do not evict them. A block that did not change the table
// is cached until the table changes.
type encoder struct {
	index         map[pair]uint64 // The sequence number of each entry. Unlike an HPACK index, it never changes.
	table         []pair          // The dynamic table, oldest first.
	firstNumber   uint64          // The sequence number of table[0].
	size          uint32          // in bytes
	maxSize       uint32
	resize        bool   // The next block must announce maxSize.
	lowestMaxSize uint32 // The lowest maxSize since the last block.
	cache         map[cacheKey]cachedBlock
}

type pair struct{ name, value string }

// blockKey has everything that determines a block.
type blockKey struct {
	header          *Header
	path, authority string
	form            blockForm
}

// cacheKey is a blockKey without path and authority. These rarely vary for one header, so only the block with the latest values is cached.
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
	formHTTPRequest blockForm = iota
	formHTTPSRequest
	formResponse     // :status 200 and fields
	formTrailers     // fields alone
	formTrailersOnly // :status 200, content-type and fields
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

// The representations of RFC 7541, section 6: the flags in the first byte, and how many of its low bits begin an integer.
const (
	indexedField, indexedFieldBits        = 0x80, 7
	literalWithIndexing, withIndexingBits = 0x40, 6
	sizeUpdate, sizeUpdateBits            = 0x20, 5
	literalNotIndexed, notIndexedBits     = 0x00, 4
	literalNeverIndexed                   = 0x10 // also with notIndexedBits
)

const notSensitive = false // for appendField

func newEncoder() encoder { return encoder{maxSize: tableSize} }

func (e *encoder) appendBlock(b []byte, key blockKey) []byte {
	if c, ok := e.cache[cacheKey{key.header, key.form}]; ok && c.path == key.path && c.authority == key.authority {
		return append(b, c.block...)
	}
	cacheable := key.header.shared && !e.resize // A shared header is reused by many calls.
	nextNumber, start := e.firstNumber+uint64(len(e.table)), len(b)
	b = e.appendSizeUpdate(b)
	h := key.header
	switch key.form {
	case formHTTPRequest, formHTTPSRequest:
		b = append(b, indexedField|staticPost)
		if key.form == formHTTPSRequest {
			b = append(b, indexedField|staticHTTPS)
		} else {
			b = append(b, indexedField|staticHTTP)
		}
		b = e.appendField(b, ":path", key.path, notSensitive)
		b = e.appendField(b, ":authority", key.authority, notSensitive)
		b = e.appendField(b, "te", "trailers", notSensitive)
	case formResponse:
		b = append(b, indexedField|static200)
	case formTrailersOnly:
		b = append(b, indexedField|static200)
		if !hasField(h.fields, "content-type") {
			b = e.appendField(b, "content-type", grpcContent, notSensitive)
		}
	}
	for i := range h.fields {
		// Keep every field, except the content-type of a trailers-only response (pseudoBits != 0) that is sent on as plain trailers. The
		// client already has one.
		if f := &h.fields[i]; key.form != formTrailers || h.pseudoBits == 0 || f.Name != "content-type" {
			b = e.appendField(b, f.Name, f.Value, f.Sensitive)
		}
	}
	tableUnchanged := e.firstNumber+uint64(len(e.table)) == nextNumber
	if cacheable && tableUnchanged && len(b)-start <= maxCachedBlockSize {
		if e.cache == nil || len(e.cache) >= maxCachedBlocks {
			e.cache = make(map[cacheKey]cachedBlock)
		}
		e.cache[cacheKey{key.header, key.form}] = cachedBlock{key.path, key.authority, append([]byte(nil), b[start:]...)}
	}
	return b
}

// appendStatus appends trailers for a status that mqedge has chosen. With trailersOnly, the block is a whole response.
func (e *encoder) appendStatus(b []byte, trailersOnly bool, s status) []byte {
	b = e.appendSizeUpdate(b)
	if trailersOnly {
		b = append(b, indexedField|static200)
		b = e.appendField(b, "content-type", grpcContent, notSensitive)
	}
	b = e.appendField(b, "grpc-status", codeText(s.code), notSensitive)
	if s.text != "" {
		b = e.appendField(b, "grpc-message", escapeMessage(s.text), notSensitive)
	}
	return b
}

// appendHTTPStatus appends the header of a response that is not gRPC.
func (e *encoder) appendHTTPStatus(b []byte, code int) []byte {
	b = e.appendSizeUpdate(b)
	return e.appendField(b, ":status", strconv.Itoa(code), notSensitive)
}

// appendTimeoutField appends grpc-timeout. Its value differs in every call, so it does not enter the table.
func (*encoder) appendTimeoutField(b []byte, d time.Duration) []byte {
	const name = "grpc-timeout"
	b = append(b, literalNotIndexed, byte(len(name)))
	b = append(b, name...)
	at := len(b)
	b = appendTimeout(append(b, 0), d) // b[at] will hold the value's length.
	b[at] = byte(len(b) - at - 1)
	return b
}

// appendSizeUpdate announces a change of the table size, which must come first in a block. If the size has shrunk and grown again
// since the last block, both changes must be announced (RFC 7541, section 4.2). The first is announced as size 0, because some decoders
// accept a second change only with an empty table.
func (e *encoder) appendSizeUpdate(b []byte) []byte {
	if !e.resize {
		return b
	}
	e.resize = false
	if e.lowestMaxSize < e.maxSize {
		e.evict(0)
		b = append(b, sizeUpdate) // to 0
	}
	return appendInt(b, sizeUpdate, sizeUpdateBits, uint64(e.maxSize))
}

// setMaxSize applies the table size that the peer allows.
func (e *encoder) setMaxSize(n uint32) {
	n = min(n, tableSize)
	if n == e.maxSize && !e.resize {
		return
	}
	if !e.resize || n < e.lowestMaxSize {
		e.lowestMaxSize = n
	}
	e.maxSize, e.resize = n, true
	e.evict(n)
	clear(e.cache)
}

func (e *encoder) appendField(b []byte, name, value string, sensitive bool) []byte {
	if sensitive || !isLikelyToRepeat(name, value) {
		flags := byte(literalNotIndexed)
		if sensitive {
			flags = literalNeverIndexed
		}
		return appendText(e.appendName(b, flags, notIndexedBits, name), value)
	}
	p := pair{name, value}
	if n, ok := e.index[p]; ok {
		index := staticCount + e.firstNumber + uint64(len(e.table)) - n // The newest entry has index staticCount+1.
		return appendInt(b, indexedField, indexedFieldBits, index)
	}
	size := hpack.HeaderField{Name: name, Value: value}.Size()
	if size > e.maxSize {
		return appendText(e.appendName(b, literalNotIndexed, notIndexedBits, name), value)
	}
	b = appendText(e.appendName(b, literalWithIndexing, withIndexingBits, name), value)
	e.evict(e.maxSize - size)
	if e.index == nil {
		e.index = make(map[pair]uint64)
	}
	e.index[p] = e.firstNumber + uint64(len(e.table))
	e.table = append(e.table, p)
	e.size += size
	clear(e.cache)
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
		e.firstNumber += uint64(n)
		e.table = append(e.table[:0], e.table[n:]...)
	}
}

func (*encoder) appendName(b []byte, flags byte, prefixBits int, name string) []byte {
	switch name {
	case ":authority":
		return appendInt(b, flags, prefixBits, staticAuthority)
	case ":path":
		return appendInt(b, flags, prefixBits, staticPath)
	case ":status":
		return appendInt(b, flags, prefixBits, static200)
	case "content-type":
		return appendInt(b, flags, prefixBits, staticContentType)
	case "user-agent":
		return appendInt(b, flags, prefixBits, staticUserAgent)
	}
	return appendText(append(b, flags), name)
}

func isLikelyToRepeat(name, value string) bool {
	switch name {
	case ":path", ":authority", "te", "content-type", "user-agent", "grpc-encoding",
		"grpc-accept-encoding", "grpc-message-type", "grpc-status", "server":
		return len(value) <= 256
	case "grpc-message":
		return value == ""
	}
	return false
}

// appendInt appends n as in RFC 7541, section 5.1. n begins in the low prefixBits bits of the first byte, and flags has the other bits.
func appendInt(b []byte, flags byte, prefixBits int, n uint64) []byte {
	prefixMax := uint64(1)<<prefixBits - 1
	if n < prefixMax {
		return append(b, flags|byte(n))
	}
	b = append(b, flags|byte(prefixMax))
	for n -= prefixMax; n >= 0x80; n >>= 7 {
		b = append(b, 0x80|byte(n))
	}
	return append(b, byte(n))
}

func appendText(b []byte, s string) []byte {
	return append(appendInt(b, 0, 7, uint64(len(s))), s...)
}
