package delivery

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestTheLogAdvisesToAllowTheLoginUnlessTheNodeHasJustComeUp(t *testing.T) {
	down, passes := finding{verdict: Down, conclusive: true}, finding{verdict: Passes, heardByOthers: true}
	for name, test := range map[string]struct {
		history    []finding
		wantAdvice bool
	}{
		"it refuses the first login":          {wantAdvice: true},
		"it was down":                         {history: []finding{passes, down}},
		"it has passed since it has returned": {history: []finding{down, passes}, wantAdvice: true},
	} {
		var j Judgement
		for _, f := range append(test.history, finding{verdict: Unchecked, reason: "the login is refused", conclusive: true}) {
			j.update(f)
		}
		var log strings.Builder
		config := &Config{Pool: balancer.New("emqx", balancer.Options{})}
		result := newResult("emqx", config, []node{{name: "n1"}}, map[string]*Judgement{"n1": &j})
		result.logChanges(new(Result), slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, "the login is refused") || strings.Contains(got, "allow its login") != test.wantAdvice {
			t.Errorf("%s: log = %q, want the reason, and advice = %t", name, got, test.wantAdvice)
		}
	}
}
