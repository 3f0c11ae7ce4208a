package reconnect

import (
	"slices"
	"testing"
	"time"
)

func TestEachNodeIsNamedOnce(t *testing.T) {
	var tracker Tracker
	now := time.Now()
	for _, node := range slices.Repeat([]string{"node2", "node1"}, Threshold) {
		tracker.Ended("emqx", "dev-7", Connection{Start: now, End: now, Node: node})
	}
	want := []string{"node1", "node2"}
	if got := tracker.Report("", now).Clients; len(got) != 1 || !slices.Equal(got[0].Nodes, want) {
		t.Errorf("got %+v, want the nodes %q", got, want)
	}
}
