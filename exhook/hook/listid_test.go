package hook_test

import (
	"testing"

	"github.com/mqedge/mqedge/exhook/hook"
)

func TestListsThatDifferInAHookOrATopicHaveDifferentIDs(t *testing.T) {
	seen := make(map[hook.ListID][]hook.Spec)
	for _, list := range [][]hook.Spec{
		nil,
		{{Name: "message.publish"}},
		{{Name: "message.publish"}, {Name: "message.acked"}},
		{{Name: "message.publish", Topics: []string{"message.acked"}}},
		{{Name: "message.publish", Topics: []string{"ab"}}},
		{{Name: "message.publish", Topics: []string{"a", "b"}}},
	} {
		if other, found := seen[hook.IDOf(list)]; found {
			t.Errorf("%v has the same ID as %v", list, other)
		}
		seen[hook.IDOf(list)] = list
	}
}
