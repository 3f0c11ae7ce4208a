package grpcrelay

import (
	"slices"

	"golang.org/x/net/http2/hpack"
)

// decoder decodes the HPACK header blocks (RFC 7541) that arrive on one connection.
//
// The same bytes mean the same fields as long as the dynamic table does not change. So blocks that do not change the
// table are cached, and the cache is cleared when a block changes it. EMQX's blocks repeat: nearly all of them are found
// in the cache.
type decoder struct {
	hpack    *hpack.Decoder
	cache    map[string]*Header
	interned *internedHeaders
	header   *Header // The header that is being decoded.
	key      []byte  // Its fields, concatenated as the key for interned.
	size     int     // Its size so far.
	limit    int     // Options.MaxHeaderList
	maxBlock int     // maxClientBlock or maxProviderBlock
}

// internedHeaders gives equal headers of all connections the same *Header, so that an encoder caches a single block for them.
type internedHeaders map[string]*Header

func (in internedHeaders) get(key []byte, h *Header) *Header {
	if same := in[string(key)]; same != nil {
		return same
	}
	if len(in) >= maxInterned {
		clear(in)
	}
	in[string(key)] = h
	return h
}

const (
	tableSize          = 4096 // default of RFC 7541
	maxCachedBlocks    = 256  // per decoder or encoder
	maxInterned        = 4096
	maxCachedBlockSize = 512
)

// Limits of a header block, which is encoded and may span several frames. A block beyond Options.MaxHeaderList fails only its call, but must
// still be decoded. A provider has the higher limit, because its connection carries the calls of many clients, and because an error text
// may quote a whole request.
const (
	maxClientBlock   = 64 << 10
	maxProviderBlock = 1 << 20
	minAverageFrame  = 1 << 10 // Bounds the number of frames in a block.
)

// A header that is too large to be decoded ends its connection, because the dynamic table is then undefined.
var (
	errBlockTooLarge = connError{codeEnhanceYourCalm, "a header block is too large"}
	errFieldTooLarge = connError{codeCompression, "a header field is too large"}
)

func newDecoder(limit, maxBlock int, interned *internedHeaders) decoder {
	return decoder{limit: limit, maxBlock: maxBlock, interned: interned}
}

// decode decodes a complete block. After an error the connection must be closed, because HPACK's dynamic table is then undefined.
func (d *decoder) decode(block []byte) (*Header, error) {
	if h := d.cache[string(block)]; h != nil {
		return h, nil
	}
	if d.hpack == nil {
		d.hpack = hpack.NewDecoder(tableSize, d.add)
		d.hpack.SetMaxStringLength(d.maxBlock)
		d.cache = make(map[string]*Header)
	}
	h := &Header{contentLength: unknownLength, grpcStatus: noGRPCStatus}
	d.header, d.size, d.key = h, 0, d.key[:0]
	_, err := d.hpack.Write(block)
	if err == nil {
		err = d.hpack.Close()
	}
	d.header, h.size = nil, min(d.size, d.limit)
	if err == hpack.ErrStringLength {
		return nil, errFieldTooLarge
	}
	if err != nil {
		return nil, connError{codeCompression, "the header block is invalid: " + err.Error()}
	}
	if changesTable(block) {
		clear(d.cache)
		return h, nil
	}
	if len(block) <= maxCachedBlockSize {
		if len(d.cache) >= maxCachedBlocks {
			clear(d.cache)
		}
		h.shared = true
		if h.malformed == "" && !h.tooLarge { // Otherwise different headers could have the same key.
			h = d.interned.get(d.key, h)
		}
		d.cache[string(block)] = h
	}
	return h, nil
}

// add is called by hpack for each field. It drops the fields beyond d.limit, except for grpc-status. Decoding continues, because they may
// change the table.
func (d *decoder) add(f hpack.HeaderField) {
	d.size += int(f.Size())
	if d.size > d.limit {
		d.header.tooLarge = true
		if f.Name != "grpc-status" || d.header.hasGRPCStatus() {
			return
		}
	}
	d.key = append(append(append(append(d.key, f.Name...), 0), f.Value...), 0)
	if f.Sensitive {
		d.key = append(d.key, 1)
	}
	d.header.add(f)
}

// table returns the dynamic table, newest entry first. hpack does not export it, so each index is decoded until one is invalid.
func (d *decoder) table() (entries []hpack.HeaderField) {
	if d.hpack == nil {
		return nil
	}
	defer d.hpack.Close() // ends the invalid block
	for {
		entry, err := d.hpack.DecodeFull(appendInt(nil, indexedField, indexedFieldBits, uint64(staticCount+1+len(entries))))
		if err != nil {
			return entries
		}
		entries = append(entries, entry...)
	}
}

// restore fills the dynamic table of a new decoder with the result of table, after an upgrade. The table has the default size, even if the
// peer has reduced its own. That is harmless, because extra old entries do not change the indexes of newer entries.
func (d *decoder) restore(entries []hpack.HeaderField) error {
	var block []byte
	for _, f := range slices.Backward(entries) {
		block = appendText(appendText(append(block, literalWithIndexing), f.Name), f.Value)
	}
	_, err := d.decode(block)
	return err
}

// changesTable reports whether a valid block adds to the dynamic table or changes its size: RFC 7541, section 6.
func changesTable(b []byte) bool {
	for len(b) > 0 {
		switch c := b[0]; {
		case c&0x80 != 0: // indexed field
			_, b = readInt(b, 7)
		case c&0xe0 != 0: // literal with incremental indexing, or size update
			return true
		default: // literal without indexing
			var nameIndex int
			nameIndex, b = readInt(b, 4)
			if nameIndex == 0 {
				b = skipString(b)
			}
			b = skipString(b)
		}
	}
	return false
}

// readInt decodes an integer with a prefix of that many bits (RFC 7541, section 5.1), and returns the rest of b.
func readInt(b []byte, bits int) (int, []byte) {
	if len(b) == 0 {
		return 0, nil
	}
	prefixMax := 1<<bits - 1
	n := int(b[0]) & prefixMax
	b = b[1:]
	if n < prefixMax {
		return n, b
	}
	for shift := 0; len(b) > 0 && shift < 56; shift += 7 {
		c := b[0]
		b = b[1:]
		n += int(c&0x7f) << shift
		if c&0x80 == 0 {
			break
		}
	}
	return n, b
}

func skipString(b []byte) []byte {
	n, b := readInt(b, 7)
	return b[min(n, len(b)):]
}
