package doctor

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestAnExposedHTTP2CrashIsOnlyANote(t *testing.T) {
	for _, c := range []struct {
		goVersion, protocol string
		want                []Severity
	}{
		{"go1.26.8", "auto", []Severity{Note}},
		{"go1.26.8", "mqtt", nil},
		{"go1.27.3", "auto", nil},
	} {
		config, _ := configs.Parse("mqedge.yaml", []byte(`
listeners: {front: {bind: "127.0.0.1:443", upstream: emqx, protocol: `+c.protocol+`}}
upstreams: {emqx: {endpoints: ["127.0.0.1:1883"]}}`))
		var got []Severity
		for _, f := range Examine(config, &Host{GoVersion: c.goVersion}).Findings {
			if f.Check == "Go version" && slices.Equal(f.Details, []string{"listeners.front"}) {
				got = append(got, f.Severity)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s with protocol %s gives the findings %v, want %v", c.goVersion, c.protocol, got, c.want)
		}
	}
}
