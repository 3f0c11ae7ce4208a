package process

import (
	"os"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestWakeUpsGrowWhileAProcessPolls(t *testing.T) {
	before := must.Value(WakeUps(os.Getpid()))(t)
	testwait.Until(t, "a thread has woken up", func() bool { return must.Value(WakeUps(os.Getpid()))(t) > before })
}

func TestAPreemptionIsNoWakeUp(t *testing.T) {
	const preempted = "nonvoluntary_ctxt_switches:\t9\n"
	if n := must.Value(voluntarySwitches(preempted + "voluntary_ctxt_switches:\t4\n"))(t); n != 4 {
		t.Errorf("%d wake-ups, want 4", n)
	}
	if _, err := voluntarySwitches(preempted); err == nil {
		t.Error("no error without the line")
	}
}
