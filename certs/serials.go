package certs

import (
	"bytes"
	"math/big"
	"slices"
	"sort"
)

// serials is a compact set of revoked serial numbers. For each length, the numbers are sorted and concatenated, so they take only their own
// bytes. A map would need about 80 bytes for each.
type serials struct {
	byLength map[int][]byte
}

// serialBytes returns the form in which [serials] stores a number: big-endian without leading zeros, or, for a negative number, a zero
// byte followed by the two's complement.
func serialBytes(n *big.Int) []byte {
	if n.Sign() >= 0 {
		return n.Bytes()
	}
	encoded, _, _ := readTagged(encodeSerial(n), tagInteger)
	return decodeSerial(encoded.body)
}

// decodeSerial is [serialBytes] for the content of an ASN.1 INTEGER, which must not be empty.
func decodeSerial(encoded []byte) []byte {
	if encoded[0] < 0x80 {
		return bytes.TrimLeft(encoded, "\x00")
	}
	for len(encoded) > 1 && encoded[0] == 0xff && encoded[1] >= 0x80 {
		encoded = encoded[1:]
	}
	return append([]byte{0}, encoded...) // No positive number is stored with a leading zero.
}

// add copies a number into the set. After the last add, call compact, which sorts the numbers for the binary search in has.
func (s *serials) add(serial []byte) {
	s.byLength[len(serial)] = append(s.byLength[len(serial)], serial...)
}

func (s *serials) compact() {
	for length, numbers := range s.byLength {
		if length == 0 { // the number zero
			continue
		}
		sort.Sort(&records{numbers, length, make([]byte, length)})
		s.byLength[length] = slices.Clip(bytes.Clone(numbers)) // releases the spare capacity
	}
}

func (s *serials) has(serial []byte) bool {
	numbers, ok := s.byLength[len(serial)]
	if !ok || len(serial) == 0 {
		return ok
	}
	all := records{bytes: numbers, length: len(serial)}
	_, found := sort.Find(all.Len(), func(i int) int { return bytes.Compare(serial, all.at(i)) })
	return found
}

// records sorts concatenated byte strings of equal length.
type records struct {
	bytes   []byte
	length  int
	swapped []byte // buffer for Swap
}

func (r *records) at(i int) []byte    { return r.bytes[i*r.length : (i+1)*r.length] }
func (r *records) Len() int           { return len(r.bytes) / r.length }
func (r *records) Less(i, j int) bool { return bytes.Compare(r.at(i), r.at(j)) < 0 }
func (r *records) Swap(i, j int) {
	copy(r.swapped, r.at(i))
	copy(r.at(i), r.at(j))
	copy(r.at(j), r.swapped)
}
