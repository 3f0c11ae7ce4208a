package carrier

import (
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/relay"
)

// A client's connection belongs to one upstream, but routes may send some of its calls to others, which can run in other event
// loops. These calls pass through a link: an HTTP/2 connection in memory, which the other upstream serves like that of any
// client. So upstreams share no state, and flow control, limits and deadlines work as they always do.

// Destination is another upstream that a gate sends a call to.
type Destination interface{ Carrier() *Carrier }

// link carries the calls of one client connection to one other upstream. It belongs to the loop of the client's upstream.
type link struct {
	provider *grpcrelay.Provider
	waiting  []*grpcrelay.Call // for the other upstream's settings
	spent    bool              // it takes no more calls, because the other upstream is shutting down
}

// linkTo returns the link for a call to another upstream.
func (d *downstream) linkTo(other *Carrier) *link {
	if l := d.links[other]; l != nil {
		return l
	}
	l := new(link)
	near, far := newPipe(d.carrier.streams, other.streams)
	l.provider = d.carrier.calls.Provider(near, grpcrelay.ProviderOptions{Changed: func(p *grpcrelay.Provider) {
		if l.spent = !p.Ready(); l.spent && d.links[other] == l {
			delete(d.links, other) // it closes when its calls have ended
		}
		l.sendWaiting()
	}})
	near.handler = &upstream{Provider: l.provider}
	other.streams.Do(func() { // before the first bytes, which are sent at the end of this turn
		far.handler = (&downstream{carrier: other, counters: new(relay.Counters), done: func(relay.Result) {}}).begin(far)
	})
	if d.links == nil {
		d.links = make(map[*Carrier]*link)
	}
	d.links[other] = l
	return l
}

func (l *link) send(c *grpcrelay.Call) {
	if !l.provider.Ready() && !l.spent {
		l.waiting = append(l.waiting, c)
	} else if c.Forward(l.provider, grpcrelay.ForwardOptions{}) != nil {
		c.Fail(codes.Unavailable, "the upstream of this call is not accepting calls")
	}
}

func (l *link) sendWaiting() {
	waiting := l.waiting
	l.waiting = nil
	for _, c := range waiting {
		l.send(c)
	}
}

// dispatcher is the handler of a carrier's group. The upstream gets only its own calls. For the others nothing is left to decide
// here, and the group passes on whatever comes back through the link.
type dispatcher struct{ grpcrelay.Handler }

func (d dispatcher) Call(c *grpcrelay.Call) {
	if l, ok := c.Destination().(*link); ok {
		l.send(c)
		return
	}
	d.Handler.Call(c)
}

func (d dispatcher) Forwarded(c *grpcrelay.Call, o grpcrelay.Outcome) {
	if c.Destination() == nil {
		d.Handler.Forwarded(c, o)
	}
}

func (d dispatcher) DeadlineExceeded(c *grpcrelay.Call) {
	if c.Destination() == nil {
		d.Handler.DeadlineExceeded(c)
	}
}

func (d dispatcher) Ended(c *grpcrelay.Call, e grpcrelay.End) {
	if l, ok := c.Destination().(*link); ok {
		l.waiting = slices.DeleteFunc(l.waiting, func(other *grpcrelay.Call) bool { return other == c })
		return
	}
	d.Handler.Ended(c, e)
}
