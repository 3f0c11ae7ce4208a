package gossip

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/beat"
)

// observeInterval is how often an observer fetches the state of the cluster.
const observeInterval = time.Second

// Observes reports whether the node is only an observer. An observer needs the endpoints while another process, such as a predecessor that
// is shutting down, still has the gossip port. So it polls the cluster's state without becoming a member. See [Options].Observe.
func (n *Node) Observes() bool { return n.o.Observe }

// observe is Run for an observer. It polls with the state exchange that begins a join, which every member serves. Joining from
// another port is no alternative: firewalls would block that port, so the other members would report this one as dead.
func (n *Node) observe(ctx context.Context) error {
	n.begin(time.Now())
	c, d := n.config(), observerDelegate{delegate{n}}
	c.Delegate, c.Alive, c.Events = d, d, nil
	c.Logger = log.New(io.Discard, "", 0) // It would warn of each member that NotifyAlive refuses.
	list, err := memberlist.Create(c)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	portOwner := n.bind
	if portOwner.Addr().IsUnspecified() {
		portOwner = n.Addr()
	}
	fetch := func(from netip.AddrPort) error {
		if _, err := list.Join([]string{from.String()}); err != nil {
			return joinError(from, err)
		}
		n.whileRunning(n.views.refresh) // Clients are about to be served, so update the endpoints now, not after batchInterval.
		return nil
	}
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() { n.joiner.poll(ctx, portOwner, fetch) })
	n.loop(ctx, nil)
	return list.Shutdown()
}

// poll is what an observer does instead of rejoin. It fetches the state of the cluster at once, and then regularly until ctx ends.
func (j *joiner) poll(ctx context.Context, portOwner netip.AddrPort, fetch func(from netip.AddrPort) error) {
	j.result.Set(j.fetchState(ctx, portOwner, fetch))
	close(j.joined)
	for beat.Sleep(ctx, observeInterval) {
		j.result.Set(j.fetchState(ctx, portOwner, fetch))
	}
}

// fetchState fetches the state from the process that has this node's port, or else from the first member in gossip.join that responds.
func (j *joiner) fetchState(ctx context.Context, portOwner netip.AddrPort, fetch func(from netip.AddrPort) error) error {
	err := fetch(portOwner)
	if err == nil {
		return nil
	}
	others, _ := j.resolveJoin(ctx) // The error about portOwner is more useful.
	for _, other := range others {
		if fetch(other) == nil {
			return nil
		}
	}
	return err
}

// observerDelegate receives a member's state, and sends none in return.
type observerDelegate struct{ delegate }

func (observerDelegate) LocalState(bool) []byte { return nil }

// NotifyAlive adds a member to the catalog, but keeps memberlist's own list empty, even of this node. So memberlist probes nobody, and
// nobody learns of the observer.
func (d observerDelegate) NotifyAlive(node *memberlist.Node) error {
	if d.delegate.NotifyAlive(node) != nil {
		return errRefused
	}
	d.node.mu.Lock()
	isAlive := d.node.catalog.alive(node.Name)
	d.node.mu.Unlock()
	if !isAlive {
		d.NotifyJoin(node)
	}
	return errRefused
}
