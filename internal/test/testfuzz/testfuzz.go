// Package testfuzz truncates, repeats and splits the inputs of fuzz targets, as networks and failing peers do with real data.
//
// A hash of the input chooses where the input is cut. So a fuzz target needs no further arguments, and a saved input fails in the same way
// on every run.
package testfuzz

import (
	"bytes"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// Fuzz is [testing.F.Fuzz], but it calls the target several times: with the input, and then with each of its strings and byte slices
// replaced by their variants, one at a time. The variants are truncated, repeated, or both. Each call gets its own copy of the bytes.
func Fuzz(f *testing.F, target any) {
	f.Helper()
	function := reflect.ValueOf(target)
	varying := reflect.MakeFunc(function.Type(), func(arguments []reflect.Value) []reflect.Value {
		callWithVariants(function, arguments)
		return nil
	})
	f.Fuzz(varying.Interface())
}

// Splits returns several ways in which a stream can arrive: in a few long pieces, in short pieces, and in single bytes. No piece is
// empty. The result of a parser of streams must be the same for all of them as for the whole stream.
func Splits(stream []byte) [][][]byte {
	const maxShortPiece = 24 // This is more than the header of a frame, a record or a packet.
	random := randomOf(stream)
	long := func() int { return 1 + random.IntN(len(stream)) }
	short := func() int { return 1 + random.IntN(maxShortPiece) }
	single := func() int { return 1 }
	return [][][]byte{split(stream, long), split(stream, short), split(stream, single)}
}

// Readers returns a reader for each of the [Splits] of a stream. No read returns bytes of more than one piece.
func Readers(stream []byte) []io.Reader {
	var readers []io.Reader
	for _, pieces := range Splits(stream) {
		var parts []io.Reader
		for _, piece := range pieces {
			parts = append(parts, bytes.NewReader(piece))
		}
		readers = append(readers, io.MultiReader(parts...))
	}
	return readers
}

// variant is a damaged copy of an input.
type variant struct {
	name  string
	bytes []byte
}

func variantsOf(input []byte) []variant {
	if len(input) == 0 {
		return nil
	}
	random := randomOf(input)
	start := random.IntN(len(input))
	end := start + 1 + random.IntN(len(input)-start)
	return []variant{
		{"truncated", input[:start]},
		{"repeated", slices.Concat(input, input)},
		{"partly repeated", slices.Concat(input[:end], input[start:])},
		{"truncated and begun again", slices.Concat(input[:start], input)},
	}
}

// callWithVariants calls target with the original arguments, and then with each variant until the test fails. arguments[0] is the test.
func callWithVariants(target reflect.Value, arguments []reflect.Value) {
	t := arguments[0].Interface().(*testing.T)
	call(target, arguments)
	for i, argument := range arguments {
		for _, v := range variantsOf(bytesOf(argument)) {
			if t.Failed() {
				return
			}
			callWithVariant(target, arguments, i, v)
		}
	}
}

// callWithVariant replaces one argument. If the target fails or panics, it logs the variant, because go test saves only the input.
func callWithVariant(target reflect.Value, arguments []reflect.Value, index int, v variant) {
	t := arguments[0].Interface().(*testing.T)
	passed := false
	defer func() {
		if !passed {
			t.Logf("argument %d was %s: %q", index, v.name, v.bytes)
		}
	}()
	varied := slices.Clone(arguments)
	varied[index] = reflect.ValueOf(v.bytes).Convert(arguments[index].Type())
	call(target, varied)
	passed = !t.Failed()
}

// call passes copies of the byte slices, because some parsers work in place.
func call(target reflect.Value, arguments []reflect.Value) {
	copies := slices.Clone(arguments)
	for i, argument := range arguments {
		if b, ok := reflect.TypeAssert[[]byte](argument); ok {
			copies[i] = reflect.ValueOf(exactCopy(b))
		}
	}
	target.Call(copies)
}

// bytesOf returns nil for an argument that is neither a string nor a byte slice.
func bytesOf(argument reflect.Value) []byte {
	switch value := argument.Interface().(type) {
	case string:
		return []byte(value)
	case []byte:
		return value
	}
	return nil
}

func split(stream []byte, nextSize func() int) (pieces [][]byte) {
	stream = exactCopy(stream)
	for len(stream) > 0 {
		n := min(nextSize(), len(stream))
		pieces = append(pieces, stream[:n:n])
		stream = stream[n:]
	}
	return pieces
}

// exactCopy returns a copy without spare capacity, so that a parser panics if it slices beyond the end.
func exactCopy(b []byte) []byte { return slices.Clip(bytes.Clone(b)) }

func randomOf(input []byte) *rand.Rand {
	hash := fnv.New64a()
	hash.Write(input)
	return rand.New(rand.NewPCG(hash.Sum64(), 0))
}
