package limits

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/mqedge/mqedge/proxy/budget"
)

func TestTheClosestMemoryLimitIsExported(t *testing.T) {
	l := New(Options{Budget: budget.New()})
	names := []string{"mqedge_memory_limit_bytes", "mqedge_memory_pressure", "mqedge_memory_used_bytes"}
	if n := testutil.CollectAndCount(l, names...); n != 1 {
		t.Errorf("%d metrics without a limit, want 1", n)
	}
	l.latest.Store(&state{memory: memory{limit: 1000, used: 990, garbage: 10}, memoryShort: true})
	want := `
# HELP mqedge_memory_limit_bytes The memory limit of the process, from GOMEMLIMIT or a control group. If there are several limits, this is the limit that is closest to being reached.
# TYPE mqedge_memory_limit_bytes gauge
mqedge_memory_limit_bytes 1000
# HELP mqedge_memory_pressure 1 while no connections are accepted because memory is short.
# TYPE mqedge_memory_pressure gauge
mqedge_memory_pressure 1
# HELP mqedge_memory_used_bytes Memory that counts towards mqedge_memory_limit_bytes, excluding memory that can be reclaimed.
# TYPE mqedge_memory_used_bytes gauge
mqedge_memory_used_bytes 980
`
	if err := testutil.CollectAndCompare(l, strings.NewReader(want), names...); err != nil {
		t.Error(err)
	}
}
