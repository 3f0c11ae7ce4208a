package edge

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestAnAutomaticReloadReportsEachFailureOnce(t *testing.T) {
	h := startEdge(t, plainListener, Options{})
	good := h.text
	for _, step := range []struct {
		name, text string
		by         trigger
		ok, failed float64 // since the start
	}{
		{"an unchanged file", good, automatic, 0, 0},
		{"a mistake", good + "\nwrong: 1", automatic, 0, 1},
		{"a retry", good + "\nwrong: 1", automatic, 0, 1},
		{"a request", good + "\nwrong: 1", requested, 0, 2},
		{"another mistake", good + "\nworse: 1", automatic, 0, 3},
		{"the restored file", good, automatic, 1, 3},
		{"the same mistake later", good + "\nworse: 1", automatic, 1, 4},
	} {
		h.text = step.text
		_, err := h.reloader.reload(step.by)
		if shown := h.status().FailedReload(); (shown != nil) != (step.text != good) || (shown != nil) != (err != nil) {
			t.Errorf("%s: the status has %v after the error %v", step.name, shown, err)
		}
		ok, failed := testutil.ToFloat64(h.reloader.metrics.results.WithLabelValues("ok")), testutil.ToFloat64(h.reloader.metrics.results.WithLabelValues("failed"))
		if ok != step.ok || failed != step.failed {
			t.Errorf("%s: %v reloads and %v failures, want %v and %v", step.name, ok, failed, step.ok, step.failed)
		}
	}
}
