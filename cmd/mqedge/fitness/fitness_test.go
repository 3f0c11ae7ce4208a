package fitness

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
)

// change alters the endpoints of a report.
type change func(edge string, e *endpoint)

// report has the edges a and b. Each has the nodes n1, n2 and n3 in the upstreams tcp and ws, and all are fit. The target is n1.
func report(changes ...change) (f maintenance.Fitness) {
	for _, name := range []string{"a", "b"} {
		part := edge{Edge: name, State: maintenance.Complete}
		for _, node := range []string{"n1", "n2", "n3"} {
			for _, upstream := range []string{"tcp", "ws"} {
				part.Endpoints = append(part.Endpoints, endpoint{
					Endpoint: maintenance.Endpoint{Upstream: upstream, Endpoint: node + ":" + upstream, Node: node},
					Targeted: node == "n1", Devices: true,
					Delivery: &delivery.NodeState{Verdict: delivery.Passes, Connection: delivery.Connection{Series: name, Number: 1}},
				})
			}
		}
		for i := range part.Endpoints {
			for _, apply := range changes {
				apply(name, &part.Endpoints[i])
			}
		}
		part.Endpoints = slices.DeleteFunc(part.Endpoints, func(e endpoint) bool { return e.Upstream == "" })
		f.Edges = append(f.Edges, part)
	}
	return f
}

// set alters the endpoints that match all words, each of which names an edge, a node or an upstream.
func set(words string, alterations ...func(*endpoint)) change {
	return func(edge string, e *endpoint) {
		differs := func(word string) bool { return word != edge && word != e.Node && word != e.Upstream }
		if !slices.ContainsFunc(strings.Fields(words), differs) {
			for _, alter := range alterations {
				alter(e)
			}
		}
	}
}

func drained(e *endpoint)     { e.Drained = true }
func gone(e *endpoint)        { e.Gone, e.Drained = true, true }
func removed(e *endpoint)     { e.Upstream = "" }
func backup(e *endpoint)      { e.Backup = true }
func down(e *endpoint)        { e.Down, e.Fault = true, "connection refused" }
func hookless(e *endpoint)    { e.Fault = "it has unloaded its hooks" }
func outside(e *endpoint)     { e.Delivery.Verdict = delivery.Outside }
func split(e *endpoint)       { e.Delivery.Verdict = delivery.Split }
func unconfirmed(e *endpoint) { e.Delivery.Unconfirmed = true }
func undelivered(e *endpoint) { e.Delivery = nil }
func inTCP(e *endpoint)       { e.Upstream = "tcp" }

// wantFinding checks that the findings contain a text, or that there are none if it is empty.
func wantFinding(t *testing.T, situation string, found Findings, want string) {
	t.Helper()
	if got := found.String(); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s: found %q, want %q", situation, got, want)
	}
}

func TestATargetIsFitOnlyIfAllEdgesAgree(t *testing.T) {
	for situation, test := range map[string]struct {
		change change
		want   string
	}{
		"drained":                    {set("n1", drained), ""},
		"another node is down":       {set("n2", down), ""},
		"without the delivery check": {set("", undelivered), ""},
		"unknown to the other edge":  {set("b n1", removed), ""},
		"with a former address":      {set("n1 ws", gone, inTCP), ""},
		"one port down for one edge": {set("b n1 ws", down), "n1 is not fit in upstream ws: connection refused (on b)"},
		"without hooks":              {set("n1", hookless), "unloaded its hooks"},
		"alone":                      {set("n1", outside), "outside its cluster"},
		"split":                      {set("n1", split), "fails the delivery check"},
		"the only one that passes":   {set("n1", unconfirmed), "no other node passes"},
		"one port is not announced":  {set("n1 ws", gone), "n1 is gone from upstream ws"},
		"unknown":                    {set("n1", removed), "no upstream"},
	} {
		wantFinding(t, situation, Unfit(report(test.change)), test.want)
	}
}

func TestADrainEmptiesAnUpstreamWithoutAnotherFitEndpoint(t *testing.T) {
	for situation, test := range map[string]struct {
		third change
		want  string
	}{
		"fit":                      {set("n3"), ""},
		"a backup":                 {set("n3", backup), ""},
		"the only one that passes": {set("n3", unconfirmed), ""},
		"drained":                  {set("n3", drained), "upstream tcp"},
		"alone":                    {set("n3", outside), "upstream tcp"},
		"down for one edge":        {set("b n3 ws", down), "upstream ws (on b)"},
	} {
		wantFinding(t, situation, Emptied(report(set("n2", drained), test.third)), test.want)
	}
}

func TestOnlySomeMissingReportsAreWorthWaitingFor(t *testing.T) {
	for state, want := range map[maintenance.ReportState]bool{
		maintenance.Independent: true, maintenance.TooOld: false,
		maintenance.Silent: false, maintenance.Unreachable: false, maintenance.Upgrading: false, "of_a_later_version": false,
	} {
		f := report()
		f.Edges[1] = edge{Edge: "b", State: state}
		found, lasting := Unreported(f)
		wantFinding(t, string(state), found, "edge b")
		if lasting != want {
			t.Errorf("the state %s is lasting: %t, want %t", state, lasting, want)
		}
	}
}
