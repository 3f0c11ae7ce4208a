package testfuzz

import (
	"bytes"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const alphabet = "abcdefghijklmnopqrstuvwxyz0123456789"

func TestATargetGetsTheInputAndThenTheVariantsOfEachArgument(t *testing.T) {
	var first, second []string
	target := func(_ *testing.T, b []byte, number int, s string) {
		first = append(first, string(b))
		second = append(second, s)
		clear(b) // Later calls must not see this.
		if number != 7 {
			t.Errorf("the number became %d", number)
		}
	}
	arguments := []reflect.Value{reflect.ValueOf(t), reflect.ValueOf([]byte(alphabet)), reflect.ValueOf(7), reflect.ValueOf(alphabet)}
	callWithVariants(reflect.ValueOf(target), arguments)

	var varied, unchanged []string
	for _, v := range variantsOf([]byte(alphabet)) {
		varied = append(varied, string(v.bytes))
		unchanged = append(unchanged, alphabet)
	}
	if want := slices.Concat([]string{alphabet}, varied, unchanged); !slices.Equal(first, want) {
		t.Errorf("the bytes were %q, want %q", first, want)
	}
	if want := slices.Concat([]string{alphabet}, unchanged, varied); !slices.Equal(second, want) {
		t.Errorf("the strings were %q, want %q", second, want)
	}
}

func TestVariantsAreTruncatedAndRepeated(t *testing.T) {
	var truncated, repeated bool
	for _, v := range variantsOf([]byte(alphabet)) {
		text := string(v.bytes)
		truncated = truncated || text != alphabet && strings.HasPrefix(alphabet, text)
		repeated = repeated || text == alphabet+alphabet
	}
	if !truncated || !repeated {
		t.Errorf("truncated: %t, repeated: %t", truncated, repeated)
	}
}

func TestEverySplitHasTheWholeStream(t *testing.T) {
	for size := range len(alphabet) {
		stream := []byte(alphabet[:size])
		for _, pieces := range Splits(stream) {
			hasEmpty := slices.ContainsFunc(pieces, func(piece []byte) bool { return len(piece) == 0 })
			if hasEmpty || !bytes.Equal(slices.Concat(pieces...), stream) {
				t.Errorf("%q was split into %q", stream, pieces)
			}
		}
	}
}

func TestAReaderReturnsOnePieceAtATime(t *testing.T) {
	splits := Splits([]byte(alphabet))
	buffer := make([]byte, len(alphabet))
	for i, r := range Readers([]byte(alphabet)) {
		for _, piece := range splits[i] {
			if n, err := r.Read(buffer); err != nil || !bytes.Equal(buffer[:n], piece) {
				t.Fatalf("read %q, %v, want %q", buffer[:n], err, piece)
			}
		}
		if _, err := r.Read(buffer); err != io.EOF {
			t.Errorf("after the last piece: %v", err)
		}
	}
}
