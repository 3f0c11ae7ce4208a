package admin_test

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/journal"
)

func TestAFollowerGetsEachEventOnceAcrossUpgradesAndRestarts(t *testing.T) {
	scene := new(admintest.Scene)
	follower := admin.NewClient(scene.Serve(t, admintest.Loopback, "")).FollowEvents()
	// The second of an event tells processes apart whose ids are the same.
	event := func(text string, firstID, id, count uint64, second int) journal.Event {
		return journal.Event{Text: text, FirstID: firstID, ID: id, Count: count, FirstTime: noon.Add(time.Duration(second) * time.Second)}
	}
	a, b, again := event("a", 1, 1, 1, 0), event("b", 2, 2, 1, 0), event("a", 1, 3, 2, 0)
	for _, step := range []struct {
		name      string
		kept      []journal.Event
		forgotten uint64
		want      []string
	}{
		{"the start", []journal.Event{a, b}, 0, []string{"a", "b"}},
		{"no change", []journal.Event{a, b}, 0, nil},
		{"a repetition", []journal.Event{b, again}, 0, []string{"a"}},
		{"the old process after its handover", []journal.Event{b, again, event("c", 4, 4, 1, 0)}, 0, []string{"c"}},
		{"the new process", []journal.Event{b, again, event("d", 1004, 1004, 1, 1)}, 0, []string{"d"}},
		{"a restart", []journal.Event{event("a", 1, 1, 1, 2)}, 0, []string{"a"}},
		{"a restart that has passed the last id", []journal.Event{event("a", 1, 1, 1, 3), event("b", 2, 2, 1, 3)}, 0, []string{"a", "b"}},
		{"a flood", []journal.Event{event("e", 900, 900, 1, 4)}, 899, []string{"e"}},
	} {
		scene.Locked(func() {
			scene.List = journal.EventList{Events: step.kept, Last: step.kept[len(step.kept)-1].ID, Forgotten: step.forgotten}
		})
		list, err := follower.Next(t.Context())
		var got []string
		for _, e := range list.Events {
			got = append(got, e.Text)
		}
		if err != nil || !slices.Equal(got, step.want) || list.Forgotten != step.forgotten {
			t.Errorf("%s: got %q, %d forgotten, %v; want %q", step.name, got, list.Forgotten, err, step.want)
		}
	}
}
