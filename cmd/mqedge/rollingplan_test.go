package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/fitness"
	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/maintenance"
)

// reportOnN1 has the edges a and b, with the node n1 in these device upstreams.
func reportOnN1(onA, onB []string) maintenance.Fitness {
	f := maintenance.Fitness{Node: "n1", Edges: []maintenance.EdgeFitness{{Edge: "a"}, {Edge: "b"}}}
	for i, upstreams := range [][]string{onA, onB} {
		for _, name := range upstreams {
			e := maintenance.EndpointFitness{Upstream: name, Node: "n1", Targeted: true, Devices: true}
			f.Edges[i].Endpoints = append(f.Edges[i].Endpoints, e)
		}
	}
	return f
}

func TestARollingRestartWarnsOfWhatItDoesNotCover(t *testing.T) {
	for want, arrange := range map[string]func(*rollingRestart, *maintenance.Fitness){
		"":                         func(*rollingRestart, *maintenance.Fitness) {},
		"only this edge":           func(_ *rollingRestart, f *maintenance.Fitness) { f.Alone = true },
		"has no key node":          func(_ *rollingRestart, f *maintenance.Fitness) { f.Node = "" },
		"has no {}":                func(r *rollingRestart, _ *maintenance.Fitness) { r.command = rolling.Command{"reboot"} },
		"edge b has no node n1":    func(_ *rollingRestart, f *maintenance.Fitness) { f.Edges[1].Endpoints = nil },
		"be left in upstream http": func(_ *rollingRestart, f *maintenance.Fitness) { f.Edges[0].Endpoints[1].Devices = false },
	} {
		r := rollingRestart{nodes: make([]rolling.Node, 2), command: rolling.Command{"restart", "{}"}}
		report := reportOnN1([]string{"tcp", "http"}, []string{"tcp"})
		arrange(&r, &report)
		if got := strings.Join(r.warningsAbout("n1", report), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
	}
}

func TestAnUpstreamThatOnlyAnotherEdgeHasIsAffectedToo(t *testing.T) {
	n := &nodeRestart{cluster: fitness.Cluster{Start: reportOnN1([]string{"tcp"}, []string{"tcp", "ws"})}}
	here, elsewhere := affectedUpstreams([]*nodeRestart{n, n})
	if !slices.Equal(here, []string{"tcp"}) || !slices.Equal(elsewhere, []remoteUpstream{{"ws", "b"}}) {
		t.Errorf("the upstreams are %v here and %v elsewhere, want tcp here and ws on b", here, elsewhere)
	}
}
