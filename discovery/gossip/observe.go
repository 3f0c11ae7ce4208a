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
	var fetching sync.WaitGroup
	defer fetching.Wait()
	fetching.Go(func() {
		n.fetchState(ctx, list)
		close(n.joined)
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(observeInterval):
				n.fetchState(ctx, list)
			}
		}
	})
	n.loop(ctx, nil)
	return list.Shutdown()
}

// fetchState gets the state of the process that has this node's address, or else that of the first configured member that responds.
func (n *Node) fetchState(ctx context.Context, list *memberlist.Memberlist) {
	fetch := func(from netip.AddrPort) error {
		if _, err := list.Join([]string{from.String()}); err != nil {
			return joinError(from, err)
		}
		n.whileRunning(n.views.refresh) // Clients are about to be served, so the endpoints do not wait for a batch.
		return nil
	}
	holder := n.bind
	if holder.Addr().IsUnspecified() {
		holder = n.Addr()
	}
	err := fetch(holder)
	if err != nil {
		others, _ := n.resolveJoin(ctx) // The error about the holder is more useful.
		for _, other := range others {
			if fetch(other) == nil {
				err = nil
				break
			}
		}
	}
	n.joinTried.Set(err)
}

// observerDelegate takes the state of a member, and tells it nothing.
type observerDelegate struct{ delegate }

func (observerDelegate) LocalState(bool) []byte { return nil }

// NotifyAlive adds a member to the catalog, but keeps memberlist's own list empty, even of this node. So memberlist probes nobody, and
// nobody learns of the observer.
func (d observerDelegate) NotifyAlive(node *memberlist.Node) error {
	if d.delegate.NotifyAlive(node) == nil && !d.node.isAlive(node.Name) {
		d.NotifyJoin(node)
	}
	return errRefused
}

func (n *Node) isAlive(member string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.catalog.alive(member)
}
