package survey

import (
	"context"

	"github.com/mqedge/mqedge/configs"
)

// Options are the operator's choices.
type Options struct {
	Say           SayFunc
	LiveMoves     bool
	SessionExpiry string // EMQX's mqtt.session_expiry_interval as a valid duration; "" if it is not known.
}

// Complete adds to an imported configuration what works with its brokers.
func (s Brokers) Complete(ctx context.Context, o Options, c *configs.Config, comments map[string]string) {
	upstreams := s.upstreamsOf(c)
	nameNodes(ctx, o.Say, upstreams)
	advice := upstreamAdvice{say: o.Say, options: o, config: c, comments: comments}
	for _, u := range upstreams {
		advice.apply(ctx, u)
	}
	if o.LiveMoves {
		advice.concludeLiveMoves()
	}
	o.Say("")
}
