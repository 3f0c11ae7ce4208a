// Package filesource is a source of endpoints that exists only to test the recipe "Add a source of endpoints".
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

// Source polls the file at this path. Each line has an address, and "ready", "broken" or "withdrawn".
type Source string

// Run implements [discovery.Source].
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
