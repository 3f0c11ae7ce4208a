package edge

import (
	"strings"
	"testing"
	"time"
)

func TestAnEdgeIsReadyWhileAnyUpstreamCanServe(t *testing.T) {
	works, empty, down := reach{"works", 2, 1, false}, reach{"empty", 0, 0, false}, reach{"down", 2, 0, false}
	for _, test := range []struct {
		all   []reach
		up    time.Duration
		ready bool
		wrong []string
	}{
		{nil, 0, true, nil}, // an agent
		{[]reach{works}, 0, true, nil},
		{[]reach{works, empty}, time.Second, false, []string{"upstream empty has no endpoints"}}, // they may be about to be found
		{[]reach{works, empty}, time.Hour, true, nil},
		{[]reach{works, down}, time.Second, true, nil},
		{[]reach{empty, down}, time.Hour, false, []string{"upstream empty has no endpoints", "upstream down has no endpoint that can be reached"}},
		{[]reach{{"open", 2, 0, true}}, time.Hour, false, []string{"upstream open has no endpoint that can be reached and has its hooks"}},
		{[]reach{empty}, time.Hour, false, []string{"upstream empty"}},
	} {
		ready, wrong := ready(test.all, test.up)
		if ready != test.ready || (wrong == "") != (test.wrong == nil) {
			t.Errorf("%+v after %v: ready %v, %q", test.all, test.up, ready, wrong)
		}
		for _, words := range test.wrong {
			if !strings.Contains(wrong, words) {
				t.Errorf("%+v: %q does not say %q", test.all, wrong, words)
			}
		}
	}
}
