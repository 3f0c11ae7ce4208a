package edge

import (
	"os"
	"sync"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// ownSuccessor is the new process of an upgrade within the process of the test, where its plan can be watched. It does what the command
// run does.
type ownSuccessor struct {
	site   *site
	text   string
	faults component.Faults

	edge     *harness
	starting sync.WaitGroup
	runs     bool // It is set when starting is done.
}

// upgrade replaces an edge by a new one with this file. The old one drains.
func (s *site) upgrade(old *harness, text string, f component.Faults) (*harness, error) {
	s.t.Helper()
	next := &ownSuccessor{site: s, text: text, faults: f}
	if err := old.Upgrade(s.t.Context(), UpgradeOptions{Command: next, Within: testwait.Patience}); err != nil {
		return nil, err
	}
	next.starting.Wait()
	old.drain()
	next.edge.upgrades.AwaitRelease(s.t.Context())
	return next.edge, nil
}

func (n *ownSuccessor) Launch(files []*os.File) (upgrade.Process, error) {
	var copies []*os.File
	for _, f := range files {
		copies = append(copies, must.Value(upgrade.Duplicate(f))(n.site.t))
	}
	n.starting.Go(func() { n.start(copies) })
	return n, nil
}

func (n *ownSuccessor) start(files []*os.File) {
	previous, err := upgrade.NewPredecessor(files)
	if err == nil {
		n.edge = n.site.newEdge(n.text, Options{Predecessor: previous})
		n.edge.components.Inject(n.faults)
		err = n.edge.Start()
	}
	if err != nil {
		previous.Fail(err)
		for _, f := range previous.Sockets { // The end of a process would close them.
			f.Close()
		}
		return
	}
	n.edge.life.exclusively(func(components *component.Set) { components.Inject(component.Faults{}) })
	n.edge.run()
	n.runs = true
	previous.Serve()
}

func (n *ownSuccessor) Kill() {
	if n.starting.Wait(); n.runs {
		n.edge.stop()
	}
}

func (n *ownSuccessor) Wait() string {
	if n.starting.Wait(); n.runs {
		<-n.edge.ended
	}
	return "ended"
}

func (*ownSuccessor) Pid() int { return os.Getpid() }

func (*ownSuccessor) String() string { return "an edge of the test" }
