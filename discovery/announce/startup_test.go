package announce

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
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
	joins := func(a *Announcer) {
		runNode(t, a.config.Node)
		a.retryStartup()
	}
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
		"all checks finish":         {steps: []step{list, firstPasses, secondFails, joins}},
		"gossip is late":            {steps: []step{list, firstPasses, secondFails, overdue}},
		"a check hangs":             {steps: []step{list, firstPasses, overdue}},
		"the Engine is late":        {steps: []step{overdue, list, firstPasses}},
		"the file has an endpoint":  {file: []Endpoint{inFile("127.0.0.1:3")}, steps: []step{overdue}},
		"the file's checks finish":  {file: listed, noDocker: true, steps: []step{firstPasses, secondFails, joins}},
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

// runNode runs a node until the test ends, and returns when it has tried to join.
func runNode(t *testing.T, node *gossip.Node) {
	t.Cleanup(startTask(context.Background(), func(ctx context.Context) { node.Run(ctx) }))
	<-node.Joined()
}

// restartedNode returns a running node that knows the container at 127.0.0.1:1 of this host's previous process.
func restartedNode(t *testing.T) *gossip.Node {
	const known = `{"format": 1, "sets": [{"member": "host~1", "sequence": 1,
		"endpoints": [{"service": "emqx", "address": "127.0.0.1:1", "facts": {"container": "a"}}]}]}`
	node := must.Value(gossip.New(gossip.Options{
		Name: "host", Bind: "127.0.0.1:0", KeyFile: testkey.File(t), Predecessor: gossip.Predecessor{Known: []byte(known)},
	}))(t)
	runNode(t, node)
	return node
}

func TestARestartWithdrawsNoEndpointWhoseFirstCheckIsSlowOrFails(t *testing.T) {
	config := configOf(restartedNode(t), inFile("127.0.0.1:3"))
	config.Docker = must.Value(docker.New(docker.Options{Socket: "/not/asked"}))(t)
	a := newAnnouncer(t, Handover{})
	a.Configure(config)
	a.startupOverdue()
	if a.startup.done {
		t.Fatal("announced before the Engine has listed the previous process's container")
	}
	checked := func(addr string) docker.Endpoint {
		return docker.Endpoint{Service: "emqx", Addr: addr, Check: docker.Check{Type: "tcp"}}
	}
	a.setContainers(config.Docker, []docker.Container{containerWith("a", "1", checked("127.0.0.1:1"), checked("127.0.0.1:2"))})
	known, unknown := a.entries[1], a.entries[2]
	a.recordCheck(unknown, io.EOF)
	if a.startup.done {
		t.Fatal("announced before the first check of the previous process's endpoint")
	}
	want := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, e := range a.Handover().Endpoints {
			got = append(got, e.Address+" "+e.Health.String())
		}
		if !a.startup.done || !slices.Equal(got, want) {
			t.Errorf("announced %s = %q, want %q", when, got, want)
		}
	}
	a.recordCheck(known, io.EOF)
	want("after a failed check", "127.0.0.1:3 up", "127.0.0.1:1 down")
	a.recordCheck(known, nil)
	want("after one success", "127.0.0.1:3 up", "127.0.0.1:1 up")
}
