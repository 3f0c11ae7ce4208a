package maintenance

import (
	"testing"
	"time"
)

func TestAWaitDoesNotSucceedBecauseAbsentClientsAreNoLongerReported(t *testing.T) {
	own, other := EdgeProgress{"edge-1", Report{State: Complete, Run: 1}}, func(r Report) EdgeProgress {
		r.State = Complete
		return EdgeProgress{"edge-2", r}
	}
	for name, c := range map[string]struct {
		later []EdgeProgress
		want  WaitResult
	}{
		"they are back":            {later: []EdgeProgress{own, other(Report{Run: 2})}, want: Done},
		"their edge has restarted": {later: []EdgeProgress{own, other(Report{Run: 3})}, want: NotBack},
		"their edge has left":      {later: []EdgeProgress{own}, want: NotBack},
	} {
		w, now := Wait{ReturnTime: time.Minute}, time.Unix(1_800_000_000, 0)
		first := w.Judge(w.Complete(Progress{Edges: []EdgeProgress{own, other(Report{Run: 2, Away: 5})}}), now)
		if got := w.Judge(w.Complete(Progress{Edges: c.later}), now.Add(time.Minute)); first != Waiting || got != c.want {
			t.Errorf("%s: verdicts %v and %v, want %v", name, first, got, c.want)
		}
	}
}

func TestADeadEdgeFailsAWaitUnlessItHasReportedThatItIsEmpty(t *testing.T) {
	own := EdgeProgress{"edge-1", Report{State: Complete, Connections: 1}}
	for name, c := range map[string]struct {
		before []EdgeProgress
		want   WaitResult
	}{
		"it was dead before": {[]EdgeProgress{own}, Unreported},
		"it was empty":       {[]EdgeProgress{own, {"edge-2", Report{State: Complete, Member: "two"}}}, Done},
		"it had connections": {[]EdgeProgress{own, {"edge-2", Report{State: Complete, Member: "two", Connections: 1}}}, Unreported},
		"it was silent":      {[]EdgeProgress{own, {"edge-2", Report{State: Silent, Member: "two"}}}, Unreported},
	} {
		var w Wait
		now := time.Unix(1_800_000_000, 0)
		w.Judge(w.Complete(Progress{Edges: c.before}), now)
		later := w.Complete(Progress{
			Edges: []EdgeProgress{{"edge-1", Report{State: Complete}}},
			Dead:  []string{"two"}, Unreachable: []UnreachableEdge{{"edge-2", "two"}},
		})
		w.Judge(later, now)
		if got := w.Judge(later, now.Add(maxSilence)); got != c.want {
			t.Errorf("%s: verdict %v, want %v", name, got, c.want)
		}
	}
}

func TestAWaitKeepsTheMovesOfAnEdgeThatNoLongerReports(t *testing.T) {
	moved := Clients{Live: 3, Reconnect: 1, Reasons: map[string]int{"refused": 1}}
	own := EdgeProgress{"edge-1", Report{State: Complete, Run: 1, Evicted: moved}}
	var w Wait
	w.Complete(Progress{Edges: []EdgeProgress{own, {"edge-2", Report{State: Complete, Run: 2, Evicted: moved}}}})
	for range 2 {
		if got := w.Complete(Progress{Edges: []EdgeProgress{own}}).Sum().Evicted; got.Live != 6 || got.Reconnect != 2 {
			t.Errorf("got %+v", got)
		}
	}
}

func TestALateClientIsAbsentOnlyIfItsNodeHadStoppedBeforeTheWait(t *testing.T) {
	for stoppedBefore, want := range map[bool]WaitResult{true: NotBack, false: Lost} {
		w, now := Wait{ReturnTime: time.Minute}, time.Unix(1_800_000_000, 0)
		judge := func(r Report, at time.Time) WaitResult {
			r.State, r.Run, r.Away = Complete, 1, 1
			return w.Judge(w.Complete(Progress{Edges: []EdgeProgress{{Report: r}}}), at)
		}
		judge(Report{Stopped: stoppedBefore}, now)
		if got := judge(Report{Stopped: true, Late: map[string]int{"node2": 1}}, now.Add(time.Minute)); got != want {
			t.Errorf("stopped before the wait = %t: verdict = %v, want %v", stoppedBefore, got, want)
		}
	}
}
