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

func TestAPresentLiveMoveSectionLosesOnlyWhatDoesHarm(t *testing.T) {
	const file = "listeners:\n  mqtt: {bind: 127.0.0.1:1883, upstream: brokers}\n" +
		"upstreams:\n  brokers:\n    endpoints: [127.0.0.1:1884, 127.0.0.1:1885]\n    move: live\n    live_move: "
	ordinary := survey.Settings{LiveMove: &configs.LiveMove{Translate: true, Grace: configs.Off}}
	ignoresLoops := survey.Settings{LiveMove: &configs.LiveMove{Grace: configs.Off}}
	untested := survey.Settings{LiveMove: &configs.LiveMove{}, Untested: true}
	for name, c := range map[string]struct {
		present, grace string
		settings       survey.Settings
		want           string // "" if the file stays.
	}{
		"an unwritten grace":     {"{translate: true}", "", ordinary, `{translate: true, grace: "off"}`},
		"the operator's grace":   {"{translate: true, grace: 2s}", "", ordinary, ""},
		"a requested grace":      {`{translate: true, grace: "off"}`, "1s", ordinary, "{translate: true, grace: 1s}"},
		"no wish to translate":   {`{grace: "off"}`, "", ordinary, ""},
		"nodes without any test": {"{translate: true}", "1s", untested, ""},
		"ignore_loop_deliver": {
			`{translate: true, grace: "off", session_expiry: 2h}`, "", ignoresLoops, `{translate: false, grace: "off", session_expiry: 0s}`,
		},
	} {
		got := extendFile(t, file+c.present+"\n", starter.Setup{LiveMoves: true, Grace: c.grace}, c.settings)["mqedge.yaml.new"]
		if got = strings.TrimSpace(strings.TrimPrefix(got, file)); got != c.want {
			t.Errorf("%s: live_move is %q, want %q", name, got, c.want)
		}
	}
}
