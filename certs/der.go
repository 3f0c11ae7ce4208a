package certs

import "encoding/asn1"

// ASN.1 tags, as the first byte of a DER value.
const (
	tagBoolean         = 0x01
	tagInteger         = 0x02
	tagOID             = 0x06
	tagUTCTime         = 0x17
	tagGeneralizedTime = 0x18
	tagSequence        = 0x30
)

// element is a DER value. Its slices share memory with the input.
type element struct {
	tag        byte
	full, body []byte // with and without the tag and length
}

// readElement reads the first value of der, with any tag. It supports tags of one octet and lengths of up to four octets.
func readElement(der []byte) (e element, rest []byte, ok bool) {
	if len(der) < 2 || der[0]&0x1f == 0x1f {
		return element{}, nil, false
	}
	header, size := 2, int(der[1])
	if size >= 0x80 {
		octets := size & 0x7f
		header += octets
		if octets == 0 || octets > 4 || len(der) < header {
			return element{}, nil, false
		}
		size = 0
		for _, b := range der[2:header] {
			size = size<<8 | int(b)
		}
	}
	if size < 0 || size > len(der)-header {
		return element{}, nil, false
	}
	end := header + size
	return element{der[0], der[:end], der[header:end]}, der[end:], true
}

// readTagged is readElement for a value that must have this tag.
func readTagged(der []byte, tag byte) (e element, rest []byte, ok bool) {
	e, rest, ok = readElement(der)
	if !ok || e.tag != tag {
		return element{}, nil, false
	}
	return e, rest, true
}

// readElements returns the values that follow one another in der, up to the first that is malformed.
func readElements(der []byte) (all []element) {
	for e, rest, ok := readElement(der); ok; e, rest, ok = readElement(rest) {
		all = append(all, e)
	}
	return all
}

// sequence wraps body in a DER SEQUENCE.
func sequence(body []byte) ([]byte, error) {
	return asn1.Marshal(asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true, Bytes: body})
}
