package exhook_test

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

func TestOnlySilentNodesLoseTheirLabelsAndNoCounterFalls(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		r := aRig(t, setup{}, in.provider(t, "client.connected"))
		path := hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path()
		for _, step := range []struct {
			name     string
			from, to int // The nodes that call.
			want     map[string]uint64
		}{
			{"70 nodes call", 0, 70, map[string]uint64{"emqx@0": 1, "emqx@69": 0, "other": 6}},
			{"all stay busy", 0, 70, map[string]uint64{"emqx@0": 2, "emqx@69": 0, "other": 12}},
			{"six pause", 6, 70, map[string]uint64{"emqx@0": 2, "emqx@69": 0, "other": 18}},
			{"they stay silent", 6, 70, map[string]uint64{"emqx@0": 0, "emqx@6": 4, "emqx@69": 1, "other": 18}},
			{"they return as six others fall silent", 0, 64, map[string]uint64{"emqx@0": 0, "emqx@69": 1, "other": 24}},
			{"their counters continue", 0, 64, map[string]uint64{"emqx@0": 3, "emqx@69": 0, "other": 24}},
		} {
			for i := step.from; i < step.to; i++ {
				if _, err := r.invoke(path, request(hook.ClientConnected, "c", "", fmt.Sprint("emqx@", i))); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			got := r.u.Stats().Nodes
			for label, want := range step.want {
				if got[label] != want || len(got) != 65 {
					t.Errorf("%s: %s has %d calls, want %d; there are %d labels", step.name, label, got[label], want, len(got))
				}
			}
			time.Sleep(20 * time.Second)
		}
	})
}

func TestNodeLabelsHaveNoControlCharacters(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, _ *provider) {
		path := hook.Method{Version: hook.V2, Hook: hook.ClientConnected}.Path()
		for _, node := range []string{"a\x1b@h", "a\r@h", "a\u202e@h", "a\xff@h", "ä@h"} {
			if _, err := r.invoke(path, request(hook.ClientConnected, "c", "", node)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Sleep(time.Second)
		if got, want := r.u.Stats().Nodes, map[string]uint64{"a\uFFFD@h": 4, "ä@h": 1}; !maps.Equal(got, want) {
			t.Errorf("the calls by label are %v, want %v", got, want)
		}
	}, "client.connected")
}
