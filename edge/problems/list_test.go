package problems

import (
	"log/slog"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// process is a list with facts that the test changes.
type process struct {
	*List
	facts  Facts
	paused bool
	log    testlog.Buffer
}

func newProcess() *process {
	p := &process{facts: healthy()}
	p.List = New(Options{
		Facts: p.decided, Paused: func() bool { return p.paused }, Log: slog.New(slog.NewTextHandler(&p.log, nil)),
	})
	return p
}

// decided returns the facts with the states that an edge would give to their endpoints.
func (p *process) decided(time.Time) Facts {
	f := p.facts
	f.Upstreams = slices.Clone(f.Upstreams)
	for i := range f.Upstreams {
		u := &f.Upstreams[i]
		u.Endpoints = slices.Clone(u.Endpoints)
		for j := range u.Endpoints {
			u.Endpoints[j].Decide()
		}
	}
	return f
}

// after lets time pass with the usual updates, and returns the kinds in the list.
func (p *process) after(d time.Duration) string {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(interval, time.Until(end))) {
		p.Current()
	}
	var kinds []string
	for _, one := range p.Current() {
		kinds = append(kinds, string(one.Kind))
	}
	return strings.Join(kinds, " ")
}

func (p *process) logged() (began, ended int) {
	return strings.Count(p.log.String(), "problem began"), strings.Count(p.log.String(), "problem ended")
}

func TestAProblemIsLoggedOnceWhenItBeginsAndOnceWhenItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		endpoint := &p.facts.Upstreams[0].Endpoints[0]
		endpoint.Up = false
		if got := p.after(time.Second); got != "" {
			t.Errorf("after a second: %s", got)
		}
		endpoint.Up = true
		p.after(time.Minute)
		began := time.Now()
		endpoint.Up = false
		p.after(time.Minute)
		endpoint.Reason = "another reason"
		if got := p.Current(); len(got) != 1 || !got[0].Since.Equal(began) || !strings.Contains(got[0].Message, "another reason") {
			t.Errorf("%+v", got)
		}
		endpoint.Up = true
		got := p.after(0)
		if b, e := p.logged(); got != "" || b != 1 || e != 1 || !strings.Contains(p.log.String(), "after=1m0s") {
			t.Errorf("the list has %q, and the log:\n%s", got, p.log.String())
		}
	})
}

func TestCriticalProblemsComeFirstAndAreCountedByKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		p.facts.Upstreams[0].Endpoints[0].Up = false
		p.after(time.Minute)
		p.facts.Upstreams[0].Endpoints[1].Up = false
		if got := p.after(time.Minute); got != "no_endpoint endpoint_down endpoint_down" {
			t.Error(got)
		}
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(p)
		page := httptest.NewRecorder()
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest("GET", "/", nil))
		for _, want := range []string{`{kind="endpoint_down",severity="warning"} 2`, `{kind="no_endpoint",severity="critical"} 1`, `{kind="at_limit",severity="critical"} 0`} {
			if !strings.Contains(page.Body.String(), want) {
				t.Errorf("%s is missing:\n%s", want, page.Body)
			}
		}
	})
}

func TestAnUpgradeNeitherEndsNorRepeatsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		previous, next := newProcess(), newProcess()
		began := time.Now()
		previous.facts.Upstreams[0].Endpoints[0].Up = false
		previous.facts.Upstreams[0].Endpoints[1].Up = false
		previous.after(time.Minute)
		previous.paused, previous.facts.Stopping = true, true
		next.Restore(previous.Latest())
		next.after(inheritedFor / 2) // It has not noticed anything yet.
		next.facts.Upstreams[0].Endpoints[0].Up = false
		if next.after(time.Minute) != "endpoint_down" || !next.Latest()[0].Since.Equal(began) {
			t.Errorf("%+v", next.Latest())
		}
		previous.after(time.Minute)
		if b, e := next.logged(); b != 0 || e != 2 || strings.Contains(previous.log.String(), string(problem.Stopping)) {
			t.Errorf("the previous process logged:\n%sThe next one:\n%s", previous.log.String(), next.log.String())
		}
	})
}
