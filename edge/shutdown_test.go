package edge

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
)

func TestAStopIsGradualOnlyIfSomethingElseServes(t *testing.T) {
	byDefault := configs.Default().Drain
	for name, c := range map[string]struct {
		drain       configs.Drain
		replaced    bool
		connections int
		want        time.Duration
	}{
		"a small fleet":   {byDefault, false, 200, 20 * time.Millisecond},
		"a large fleet":   {byDefault, false, 100_000, 10 * time.Second},
		"a million":       {byDefault, false, 1_000_000, 20 * time.Second},
		"a successor":     {byDefault, true, 200, 30 * time.Second},
		"with drain.over": {configs.Drain{Over: time.Minute, OverWritten: true}, false, 200, time.Minute},
		"with a delay":    {configs.Drain{Over: time.Minute, Delay: time.Second}, false, 200, time.Minute},
	} {
		if got := closingTime(c.drain, c.replaced, c.connections); got != c.want {
			t.Errorf("%s: clients are closed over %v, want %v", name, got, c.want)
		}
	}
}
