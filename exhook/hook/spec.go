package hook

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Limits for a response to OnProviderLoaded. More filters would be slow, because EMQX compares every message with each filter in turn.
const (
	maxSpecs  = 1000
	maxTopics = 100_000
)

// Spec is ExHook's HookSpec: a hook that a provider (hook server) registers in its response to OnProviderLoaded.
type Spec struct {
	Name   string   `json:"name"`
	Topics []string `json:"topics,omitempty"` // none: every topic; for message hooks only
}

// DecodeLoaded decodes a provider's response to OnProviderLoaded. Names may be unknown or repeated.
func DecodeLoaded(response []byte) ([]Spec, error) {
	var specs []Spec
	topics := 0
	for len(response) > 0 {
		f, rest, ok := nextField(response)
		if !ok {
			return nil, errNotProtobuf
		}
		response = rest
		if f.num != 1 || f.typ != protowire.BytesType { // LoadedResponse{hooks=1}
			continue
		}
		s, err := decodeSpec(f.value)
		if err != nil {
			return nil, err
		}
		specs = append(specs, s)
		topics += len(s.Topics)
		if len(specs) > maxSpecs || topics > maxTopics {
			return nil, fmt.Errorf("more than %d hooks or %d topic filters", maxSpecs, maxTopics)
		}
	}
	return specs, nil
}

// AppendLoaded appends a response to OnProviderLoaded that registers specs.
func AppendLoaded(dst []byte, specs []Spec) []byte {
	for _, s := range specs {
		dst = protowire.AppendTag(dst, 1, protowire.BytesType)
		dst = protowire.AppendBytes(dst, encodeSpec(s))
	}
	return dst
}

var errNotProtobuf = errors.New("not a protobuf message")

// decodeSpec decodes HookSpec{name=1, topics=2}.
func decodeSpec(b []byte) (Spec, error) {
	var s Spec
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return Spec{}, errNotProtobuf
		}
		b = rest
		if f.typ != protowire.BytesType || f.num > 2 {
			continue
		}
		if !utf8.Valid(f.value) {
			return Spec{}, errors.New("a hook's name or topic filter is not UTF-8")
		}
		if f.num == 1 {
			s.Name = string(f.value)
		} else {
			s.Topics = append(s.Topics, string(f.value))
		}
		if len(s.Topics) > maxTopics {
			return Spec{}, fmt.Errorf("more than %d topic filters", maxTopics)
		}
	}
	return s, nil
}

func encodeSpec(s Spec) []byte {
	b := protowire.AppendTag(nil, 1, protowire.BytesType)
	b = protowire.AppendString(b, s.Name)
	for _, topic := range s.Topics {
		b = protowire.AppendTag(b, 2, protowire.BytesType)
		b = protowire.AppendString(b, topic)
	}
	return b
}
