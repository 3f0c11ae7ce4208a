package handover_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// maxDepth is the length of the longest path that the fuzz target follows.
const maxDepth = 4

func parse(t *testing.T, document []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber()
	must.Succeed(t, d.Decode(&value))
	return value
}

// wantValue checks that the components find at a path, and below it, what encoding/json has found in the whole document.
func wantValue(t *testing.T, s *handover.State, want any, path ...string) {
	object, isObject := want.(map[string]any)
	if isObject && len(path) < maxDepth {
		if keys := must.Value(s.Keys(path...))(t); !slices.Equal(keys, slices.Sorted(maps.Keys(object))) {
			t.Fatalf("%q has the keys %q, want those of %v", path, keys, object)
		}
		for key, member := range object {
			wantValue(t, s, member, append(slices.Clip(path), key)...)
		}
	}
	var got json.RawMessage
	if found := must.Value(s.Get(&got, path...))(t); !found || !reflect.DeepEqual(parse(t, got), want) {
		t.Fatalf("%q has %s, want %v", path, got, want)
	}
}

// FuzzState reads each value of a state, and passes all of them on to a further process.
func FuzzState(f *testing.F) {
	s := handover.New("1.2.3")
	s.ShareSocket(handover.Socket{Role: "listener", Key: ":1883"})
	must.Succeed(f, s.Put([]byte("known"), "gossip", "known"))
	must.Succeed(f, s.Put(map[string]any{"ejected": true, "failures": []int{1, 2}, "since": nil}, "upstreams", "emqx", "192.0.2.1:1883"))
	document, files, err := s.Encode()
	must.Succeed(f, err)
	f.Add(document, uint8(len(files)))
	testfuzz.Fuzz(f, func(t *testing.T, document []byte, files uint8) {
		s, err := handover.Decode(document, make([]*os.File, files))
		if err != nil {
			return
		}
		want := parse(t, document)
		wantValue(t, s, want)

		next := handover.New("next")
		var all json.RawMessage
		must.Value(s.Get(&all))(t)
		put(t, next, all, "previous")
		for _, socket := range s.Sockets {
			next.ShareSocket(socket)
		}
		encoded, passed, err := next.Encode()
		must.Succeed(t, err)
		last := must.Value(handover.Decode(encoded, passed))(t)
		wantValue(t, last, want, "previous")
		if !slices.Equal(last.Sockets, s.Sockets) {
			t.Errorf("the sockets are %v, want %v", last.Sockets, s.Sockets)
		}
	})
}
