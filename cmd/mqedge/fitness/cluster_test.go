package fitness

import (
	"slices"
	"testing"
)

func TestTheOtherNodesMustBeAbleToDoWithoutTheTarget(t *testing.T) {
	type changes = []change
	twoNodesSplit := changes{set("n3", removed), set("", split)}
	inContainer := func(e *endpoint) { e.Node += "@host" }
	for situation, test := range map[string]struct {
		cluster          Cluster
		atStart, later   changes
		unfit, noPrimary string
	}{
		"all are fit":           {},
		"the target is down":    {atStart: changes{set("n1", down)}},
		"another is drained":    {atStart: changes{set("n2", drained)}, unfit: "n2 is drained"},
		"drained and stopped":   {atStart: changes{set("n2", gone)}, unfit: "n2 is drained"},
		"it lacks hooks for b":  {later: changes{set("b n2", hookless)}, unfit: "hooks (on b)"},
		"its container crashes": {later: changes{set("n2", removed)}, unfit: "n2 is gone"},

		"it is ignored":          {cluster: Cluster{Ignored: []string{"n2"}}, atStart: changes{set("n2", down)}},
		"by its short name":      {cluster: Cluster{Ignored: []string{"n2"}}, atStart: changes{set("n2", down, inContainer)}},
		"an empty name":          {cluster: Cluster{Ignored: []string{""}}, atStart: changes{set("n2", down)}, unfit: "n2"},
		"all are ignored":        {cluster: Cluster{Ignored: []string{"n2", "n3"}}, atStart: changes{set("", down)}, noPrimary: "upstream tcp"},
		"it is restarted before": {cluster: Cluster{Earlier: []string{"n2"}}, atStart: changes{set("n2", down, drained), set("n3", removed)}},

		"a backup is down":   {atStart: changes{set("n3", backup, down)}},
		"a backup goes down": {atStart: changes{set("n3", backup)}, later: changes{set("n3", down)}, unfit: "n3"},
		"only backups":       {atStart: changes{set("n2 ws", backup), set("n3 ws", backup)}, noPrimary: "upstream ws"},

		"two nodes are split":        {atStart: twoNodesSplit, unfit: "n2 fails", noPrimary: "upstream tcp"},
		"one of two returned alone":  {atStart: twoNodesSplit, later: changes{set("n1", drained)}},
		"two other nodes are split":  {atStart: changes{set("", split), set("n1", drained)}, unfit: "n2 fails", noPrimary: "upstream tcp"},
		"an upstream without it":     {atStart: changes{set("n1 ws", removed), set("n2 ws", down)}},
		"an upstream without device": {atStart: changes{set("ws", down, func(e *endpoint) { e.Devices = false })}},
	} {
		test.cluster.Start, _ = Split(report(test.atStart...))
		now, _ := Split(report(slices.Concat(test.atStart, test.later)...))
		wantFinding(t, situation, test.cluster.UnfitOthers(now), test.unfit)
		wantFinding(t, situation, test.cluster.WithoutPrimary(now), test.noPrimary)
	}
}

func TestEachEdgeWithTheNodeNeedsOneDeliveryCheck(t *testing.T) {
	wantFinding(t, "one upstream has it", LacksDeliveryCheck(report(set("tcp", undelivered))), "")
	wantFinding(t, "an edge of another cluster", LacksDeliveryCheck(report(set("b", undelivered), set("b n1", removed))), "")
	wantFinding(t, "one edge lacks it", LacksDeliveryCheck(report(set("b", undelivered))), "upstreams.tcp.health (on b)")
}
