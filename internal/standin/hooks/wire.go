package hooks

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// This file encodes and decodes the few protobuf messages of EMQX's exhook.proto that the stand-ins need, without generated code.

// service is the prefix of the methods.
const service = "/emqx.exhook.v2.HookProvider/"

const (
	onProviderLoaded     = "OnProviderLoaded"
	onClientAuthenticate = "OnClientAuthenticate"
	onClientConnected    = "OnClientConnected"
	onMessagePublish     = "OnMessagePublish"
)

// registered are the sorted names of the hooks that a provider registers.
var registered = [...]string{"client.authenticate", "client.connected", "message.publish"}

// A ValuedResponse is the response to a hook that decides something. These are the values of its type field, and its field numbers.
const (
	ignore, stopAndReturn = 1, 2

	typeField, boolField, messageField = 1, 3, 4
)

// codec is a gRPC codec that passes messages through as encoded bytes.
type codec struct{}

func (codec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

func (codec) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = bytes.Clone(b)
	return nil
}

func (codec) Name() string { return "proto" }

// appendBytes appends a length-delimited field: a string, bytes or a nested message.
func appendBytes[T string | []byte](b []byte, number protowire.Number, value T) []byte {
	b = protowire.AppendTag(b, number, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(len(value)))
	return append(b, value...)
}

func appendVarint(b []byte, field protowire.Number, value uint64) []byte {
	b = protowire.AppendTag(b, field, protowire.VarintType)
	return protowire.AppendVarint(b, value)
}

// nestedField follows a path of field numbers into nested messages, and returns the value at its end, or nil.
func nestedField(message []byte, numbers ...protowire.Number) []byte {
	for _, number := range numbers {
		var found []byte
		for f := range fields(message) {
			if f.number == number {
				found = f.bytes
			}
		}
		message = found
	}
	return message
}

// field is a field of a message. Its wire type decides whether bytes or varint is set.
type field struct {
	number protowire.Number
	bytes  []byte
	varint uint64
}

// fields iterates over the fields of a message, up to the first malformed one.
func fields(message []byte) func(yield func(field) bool) {
	return func(yield func(field) bool) {
		for len(message) > 0 {
			number, kind, tagSize := protowire.ConsumeTag(message)
			if tagSize < 0 {
				return
			}
			f := field{number: number}
			var size int
			switch kind {
			case protowire.BytesType:
				f.bytes, size = protowire.ConsumeBytes(message[tagSize:])
			case protowire.VarintType:
				f.varint, size = protowire.ConsumeVarint(message[tagSize:])
			default:
				size = protowire.ConsumeFieldValue(number, kind, message[tagSize:])
			}
			if size < 0 || !yield(f) {
				return
			}
			message = message[tagSize+size:]
		}
	}
}

// loadedResponse returns a LoadedResponse that registers the hooks.
func loadedResponse() []byte {
	var b []byte
	for _, name := range registered {
		const hooksField, nameField = 1, 1
		b = appendBytes(b, hooksField, appendBytes(nil, nameField, name))
	}
	return b
}

// registersExpectedHooks reports whether a LoadedResponse lists exactly the hooks in registered.
func registersExpectedHooks(response []byte) bool {
	var names []string
	for f := range fields(response) {
		names = append(names, string(nestedField(f.bytes, 1)))
	}
	slices.Sort(names)
	return slices.Equal(names, registered[:])
}

func parseValuedResponse(response []byte) (kind uint64, boolResult bool, message []byte) {
	for f := range fields(response) {
		switch f.number {
		case typeField:
			kind = f.varint
		case boolField:
			boolResult = f.varint == 1
		case messageField:
			message = f.bytes
		}
	}
	return kind, boolResult, message
}
