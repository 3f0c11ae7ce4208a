package announce

import (
	"io"
	"testing"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheFirstAnnouncementWaitsForTheContainersAndTheFirstChecks(t *testing.T) {
	type step func(*Announcer)
	checked := func(addr string) docker.Endpoint {
		return docker.Endpoint{Service: "emqx", Addr: addr, Check: docker.Check{Type: "tcp"}}
	}
	list := func(a *Announcer) {
		a.setContainers(a.config.Docker, []docker.Container{containerWith("a", "1", checked("127.0.0.1:1"), checked("127.0.0.1:2"))})
	}
	firstPasses := func(a *Announcer) { a.recordCheck(a.entries[0], nil) }
	secondFails := func(a *Announcer) { a.recordCheck(a.entries[1], io.EOF) }
	overdue := (*Announcer).startupOverdue
	listed := []Endpoint{inFile("127.0.0.1:1"), inFile("127.0.0.1:2")}
	for i := range listed {
		listed[i].Check.Type = "tcp"
	}

	for name, c := range map[string]struct {
		file     []Endpoint
		noDocker bool
		steps    []step // Only the last one causes the announcement.
	}{
		"all checks finish":         {steps: []step{list, firstPasses, secondFails}},
		"a check hangs":             {steps: []step{list, firstPasses, overdue}},
		"the Engine is late":        {steps: []step{overdue, list, firstPasses}},
		"the file has an endpoint":  {file: []Endpoint{inFile("127.0.0.1:3")}, steps: []step{overdue}},
		"the file's checks finish":  {file: listed, noDocker: true, steps: []step{firstPasses, secondFails}},
		"a check of the file hangs": {file: listed, noDocker: true, steps: []step{firstPasses, overdue}},
	} {
		config := configOf(newNode(t), c.file...)
		if !c.noDocker {
			config.Docker = must.Value(docker.New(docker.Options{Socket: "/not/asked"}))(t)
		}
		a := newAnnouncer(t, Handover{})
		a.Configure(config)
		for i, next := range c.steps {
			if a.startup.done {
				t.Errorf("%s: announced before step %d", name, i)
			}
			next(a)
		}
		if !a.startup.done {
			t.Errorf("%s: nothing is announced", name)
		}
	}
}
