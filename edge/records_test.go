package edge

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const recordsConfig = `
admin: {bind: ""}
access_log: {path: ""}
listeners: {a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`

// writeExamples stores a local, a secret and a shared record.
func writeExamples(t *testing.T, e *Edge) {
	t.Helper()
	for _, r := range []records.Record{{Key: "local", Local: true}, {Key: "secret", Secret: true}, {Key: "shared"}} {
		r.Kind, r.Until = "example", time.Now().Add(10*time.Minute)
		if _, err := e.records.Write(r, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
}

func wantExamples(t *testing.T, e *Edge, want ...string) {
	t.Helper()
	var got []string
	for _, r := range e.records.List("example", time.Now()) {
		got = append(got, r.Key)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the store has %q, want %q", got, want)
	}
}

func TestSavedRecordsAreThereAfterARestart(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	h := startEdge(t, recordsConfig, Options{ConfigFile: "edge.yaml"})
	writeExamples(t, h.Edge)
	if err := h.current.Load().stateFile.Save(); err != nil {
		t.Fatal(err)
	}
	h.stop()
	h.waitEnd()
	wantExamples(t, startEdge(t, recordsConfig, Options{ConfigFile: "edge.yaml"}).Edge, "local", "shared")
	wantExamples(t, startEdge(t, recordsConfig, Options{ConfigFile: "agent.yaml"}).Edge)
}

func TestAReloadCanAddTheStateFile(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", "")
	h := startEdge(t, recordsConfig+"#more", Options{})
	writeExamples(t, h.Edge)
	if err := h.current.Load().stateFile.Save(); !errors.Is(err, statefile.ErrNoFile) {
		t.Errorf("saving without a file returned %v", err)
	}
	if err := h.rewrite("#more", fmt.Sprintf("state_file: %q", filepath.Join(t.TempDir(), "state"))); err != nil {
		t.Fatal(err)
	}
	if err := h.current.Load().stateFile.Save(); err != nil {
		t.Fatal(err)
	}
	wantExamples(t, startEdge(t, h.text, Options{}).Edge, "local", "shared")
}

func TestSharedRecordsOutliveTheNodeButNotItsLabel(t *testing.T) {
	h := startEdge(t, recordsConfig+"gossip: {bind: 127.0.0.1:0, name: first, label: blue}", Options{})
	writeExamples(t, h.Edge)
	if err := h.rewrite("first", "second"); err != nil {
		t.Fatal(err)
	}
	wantExamples(t, h.Edge, "local", "secret", "shared")
	if err := h.rewrite("blue", "green"); err != nil {
		t.Fatal(err)
	}
	wantExamples(t, h.Edge, "local")
}

func TestAnUpgradePassesAllRecords(t *testing.T) {
	previous, next := New(Options{}), New(Options{})
	writeExamples(t, previous)
	state := handover.New("test")
	if err := recordsState(previous.records).Save(nil, state); err != nil {
		t.Fatal(err)
	}
	if err := recordsState(next.records).Restore(state); err != nil {
		t.Fatal(err)
	}
	wantExamples(t, next, "local", "secret", "shared")
}

func TestRecordsInAStoredGossipFileMoveToTheStateFile(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", "")
	file := filepath.Join(t.TempDir(), "gossip")
	stored := fmt.Sprintf(`{"format":1,"facts":[{"kind":"example","key":"stored","member":"a~1","stamp":7,"until":%q}]}`,
		time.Now().Add(time.Hour).Format(time.RFC3339))
	must.Succeed(t, os.WriteFile(file, []byte(stored), 0o600))
	config := recordsConfig + fmt.Sprintf("gossip: {bind: 127.0.0.1:0, name: first, state_file: %q}", file)
	h := startEdge(t, config, Options{})
	must.Succeed(t, h.rewrite("name: first", "name: second")) // The replaced node writes its file as it stops.
	testwait.Until(t, "the gossip file has no records", func() bool {
		return !strings.Contains(string(must.Value(os.ReadFile(file))(t)), `"facts"`)
	})
	wantExamples(t, startEdge(t, recordsConfig+fmt.Sprintf("state_file: %q", file+".records"), Options{}).Edge, "stored")
}
