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

// Observes reports whether the node is only an observer. See [Options].Observe.
func (n *Node) Observes() bool { return n.o.Observe }

// observe is Run for an observer. It uses the exchange of states that begins a join, which members of every version serve. A membership at
// another port would not do: firewalls keep the others from reaching that, so they would report a dead member.
func (n *Node) observe(ctx context.Context) error {
	n.begin(time.Now())
	c, d := n.config(), observerDelegate{delegate{n}}
	c.Delegate, c.Alive, c.Events = d, d, nil
	c.Logger = log.New(io.Discard, "", 0) // It would warn of each member that NotifyAlive refuses.
	list, err := memberlist.Create(c)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	holder := n.bind
	if holder.Addr().IsUnspecified() {
		holder = n.Addr()
	}
	fetch := func(from netip.AddrPort) error {
		if _, err := list.Join([]string{from.String()}); err != nil {
			return joinError(from, err)
		}
		n.whileRunning(n.views.refresh) // Clients are about to be served, so the endpoints do not wait for a batch.
		return nil
	}
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() { n.joiner.poll(ctx, holder, fetch) })
	n.loop(ctx, nil)
	return list.Shutdown()
}

// poll is what an observer does instead of rejoin. It fetches the state of the cluster at once, and then regularly until ctx ends.
func (j *joiner) poll(ctx context.Context, holder netip.AddrPort, fetch func(from netip.AddrPort) error) {
	j.result.Set(j.fetchState(ctx, holder, fetch))
	close(j.joined)
	for beat.Sleep(ctx, observeInterval) {
		j.result.Set(j.fetchState(ctx, holder, fetch))
	}
}

// fetchState gets the state of holder, the process that has this node's address, or else that of the first configured member that responds.
func (j *joiner) fetchState(ctx context.Context, holder netip.AddrPort, fetch func(from netip.AddrPort) error) error {
	err := fetch(holder)
	if err == nil {
		return nil
	}
	others, _ := j.resolveJoin(ctx) // The error about the holder is more useful.
	for _, other := range others {
		if fetch(other) == nil {
			return nil
		}
	}
	return err
}

// observerDelegate takes the state of a member, and tells it nothing.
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
