// Package filesource is a minimal source of endpoints, which reads them from a text file. It is the example for the recipe "Add a source of
// endpoints" in docs/internals/architecture.md. Only e2e/newsource_test.go builds it into mqedge.
package filesource

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/internal/beat"
)

// Source is the path of a file that lists endpoints. Each line has an address and a state, which is "ready", "broken" or "withdrawn":
//
//	10.0.0.11:1883 ready
//	10.0.0.12:1883 broken
type Source string

// Run implements [discovery.Source]. It polls the file, and reports all endpoints whenever the content changes. While the file cannot be
// read, Run reports nothing, so that the previous endpoints stay in use.
func (s Source) Run(ctx context.Context, _ discovery.Report, report func(discovery.Report)) {
	var previous string
	for {
		if text, err := os.ReadFile(string(s)); err == nil && string(text) != previous {
			previous = string(text)
			report(parse(previous))
		}
		if !beat.Sleep(ctx, 20*time.Millisecond) {
			return
		}
	}
}

func parse(text string) discovery.Report {
	r := discovery.Report{Statuses: make(map[string]discovery.Status)}
	for line := range strings.Lines(text) {
		address, state, _ := strings.Cut(strings.TrimSpace(line), " ")
		e := balancer.Endpoint{Addr: address, Source: "list"}
		switch state {
		case "ready":
			r.Ready = append(r.Ready, e)
		case "broken":
			r.Unready = append(r.Unready, e)
			r.Statuses[address] = discovery.Status{Presence: discovery.Announced, Absence: "the list says that it is broken", Failing: true}
		case "withdrawn":
			r.Statuses[address] = discovery.Status{Presence: discovery.Withdrawn, Absence: "withdrawn"}
		}
	}
	return r
}
