package extend

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

func TestDurableSessionsGetOnlyMoveLive(t *testing.T) {
	const file = `listeners:
  mqtt: {bind: 127.0.0.1:1883, upstream: brokers}
upstreams:
  brokers:
    endpoints: [127.0.0.1:1884, 127.0.0.1:1885]
`
	setup := starter.Setup{LiveMoves: true, SessionExpiry: "2h"}
	durable := survey.Settings{LiveMove: &configs.LiveMove{}, DurableSessions: true}
	got := extendFile(t, file, setup, durable)
	if text := got["mqedge.yaml.new"]; !strings.Contains(text, " move: live") || strings.Contains(text, "live_move:") || got["said"] != "" {
		t.Errorf("want only move: live, got %v", got)
	}
	got = extendFile(t, file+"    move: live\n    live_move: {translate: true}\n", setup, durable)
	if got["mqedge.yaml.new"] != "" || !strings.Contains(got["said"], "remove that section") {
		t.Errorf("want only a warning about the operator's section, got %v", got)
	}
}
