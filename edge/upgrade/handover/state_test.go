package handover_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

func put(t *testing.T, s *handover.State, value any, path ...string) {
	t.Helper()
	if err := s.Put(value, path...); err != nil {
		t.Fatal(err)
	}
}

func TestComponentsShareTheObjectsOfOneDocument(t *testing.T) {
	s := handover.New("1.2")
	put(t, s, []int{1}, "upstreams", `a."b"`, "standings")
	put(t, s, map[string]string{"dns": "x"}, "upstreams", `a."b"`)
	put(t, s, json.RawMessage(nil), "upstreams", `a."b"`, "hooks")
	put(t, s, map[string]int{"top": 2})
	s.ShareSocket(handover.Socket{Role: "admin", Key: ":1", File: os.Stdin})
	data, files, err := s.Encode()
	want := `{"format":1,"sockets":[{"role":"admin","key":":1"}],"top":2,"upstreams":{"a.\"b\"":{"dns":"x","standings":[1]}},"version":"1.2"}`
	if err != nil || string(data) != want {
		t.Fatalf("got  %s, %v\nwant %s", data, err, want)
	}

	next, err := handover.Decode(data, files)
	if err != nil {
		t.Fatal(err)
	}
	if next.Version != "1.2" || !slices.Equal(next.Sockets, s.Sockets) {
		t.Errorf("version %q, sockets %v", next.Version, next.Sockets)
	}
	var standings []int
	if found, err := next.Get(&standings, "upstreams", `a."b"`, "standings"); !found || err != nil || !slices.Equal(standings, []int{1}) {
		t.Errorf("standings %v, %v, %v", standings, found, err)
	}
	var upstream struct{ DNS string }
	if _, err := next.Get(&upstream, "upstreams", `a."b"`); err != nil || upstream.DNS != "x" {
		t.Errorf("an object that a path has led through: %v, %v", upstream, err)
	}
	if found, err := next.Get(&standings, "upstreams", "other", "standings"); found || err != nil {
		t.Errorf("a missing path: %v, %v", found, err)
	}
	if keys, err := next.Keys("upstreams"); err != nil || !slices.Equal(keys, []string{`a."b"`}) {
		t.Errorf("keys %q, %v", keys, err)
	}
}

func TestAnUnusableDocumentIsRejected(t *testing.T) {
	for text, want := range map[string]string{
		`{"format":1`:                 "cannot decode the state",
		`{"format":2}`:                "uses format 2",
		`{"format":1,"sockets":[{}]}`: "lists 1 sockets but passed 0",
	} {
		if _, err := handover.Decode([]byte(text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestAValueOfTheWrongTypeIsReportedWithItsPath(t *testing.T) {
	s, err := handover.Decode([]byte(`{"format":1,"a":{"b":"text"}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range [][]string{{"a", "b"}, {"a", "b", "c"}} {
		if _, err := s.Get(new(int), path...); err == nil || !strings.HasPrefix(err.Error(), "key "+strings.Join(path, ".")+": ") {
			t.Errorf("%v: %v", path, err)
		}
	}
}

func TestCloseLeavesSharedSocketsOpen(t *testing.T) {
	shared, owned, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	s := handover.New("")
	s.ShareSocket(handover.Socket{File: shared})
	s.AddSocket(handover.Socket{File: owned})
	s.Close()
	if owned.Close() == nil {
		t.Error("the owned file was still open")
	}
	if err := shared.Close(); err != nil {
		t.Errorf("the shared file: %v", err)
	}
}

// BenchmarkLargeState passes on a value of 32 MB.
func BenchmarkLargeState(b *testing.B) {
	large := slices.Repeat([]string{strings.Repeat("x", 100)}, 320_000)
	for b.Loop() {
		s := handover.New("")
		s.Put(large, "a", "large")
		data, _, _ := s.Encode()
		next, err := handover.Decode(data, nil)
		if err == nil {
			_, err = next.Get(new([]string), "a", "large")
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
