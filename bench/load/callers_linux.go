package load

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/mqedge/mqedge/bench/hook"
)

// CallerOptions describe connections for gRPC calls.
type CallerOptions struct {
	Addr      string `json:"addr"`
	Conns     int    `json:"conns"`
	Streams   int    `json:"streams"` // maximum number of calls in progress on each connection; further ones wait
	ClientIDs int    `json:"client_ids"`
}

// Callers are connections for gRPC calls, like those of an EMQX node.
type Callers struct {
	conns   []*caller
	targets []target
	homes   []int // connection of each target; EMQX also uses one connection for a client
	readers sync.Once
	wg      sync.WaitGroup // the readers
}

// target is a client id that calls are about.
type target struct {
	request []byte
	answer  []byte // the expected answer; nil for any that registers the hook
}

const maxLoaded = 4 << 10 // bytes of an answer that registers hooks

func (t *target) room() int {
	if t.answer == nil {
		return maxLoaded
	}
	return len(t.answer)
}

func (t *target) right(answer []byte) bool {
	if t.answer == nil {
		return hook.Registers(answer)
	}
	return bytes.Equal(answer, t.answer)
}

// Dial opens all connections and makes a call over each. Before that it calls OnProviderLoaded over the first one, whose answer must register
// the hook. It omits connections that fail. If the first one fails, it returns none.
func Dial(ctx context.Context, opts CallerOptions) (*Callers, Outcome, error) {
	if opts.Conns <= 0 || opts.Streams <= 0 || opts.ClientIDs <= 0 {
		return nil, Outcome{}, errors.New("load: calls need connections, streams and client ids")
	}
	var (
		cs     Callers
		failed failures
	)
	for i := range opts.ClientIDs {
		client := hook.ClientID(i)
		cs.targets = append(cs.targets, target{hook.AuthenticateRequest(client), hook.AppendAuthenticateAnswer(nil, []byte(client))})
	}
	opened := make([]*caller, opts.Conns)
	open := func(_, i int) {
		c, err := dialCaller(ctx, opts)
		if err == nil && i == 0 {
			err = c.load(opts.Addr)
		}
		if err == nil {
			err = c.once(&cs.targets[i%len(cs.targets)])
		}
		if err != nil {
			failed.add(err)
			if c != nil {
				_ = c.Close()
			}
			return
		}
		opened[i] = c
	}
	if open(0, 0); opened[0] != nil {
		each(opts.Conns-1, dialers, func(worker, i int) { open(worker, i+1) })
	}
	for _, c := range opened {
		if c != nil {
			cs.conns = append(cs.conns, c)
		}
	}
	cs.settle()
	return &cs, Outcome{OK: len(cs.conns), Failed: failed.byError()}, nil
}

// settle distributes the targets over the open connections.
func (cs *Callers) settle() {
	if len(cs.conns) == 0 {
		return
	}
	for i := range cs.targets {
		home := i % len(cs.conns)
		cs.homes = append(cs.homes, home)
		cs.conns[home].own = append(cs.conns[home].own, &cs.targets[i])
	}
	for i, c := range cs.conns {
		if len(c.own) == 0 {
			c.own = append(c.own, &cs.targets[i%len(cs.targets)])
		}
	}
}

// Again makes another call over each connection. It cannot be called after Run, because both read from the connections.
func (cs *Callers) Again() Outcome {
	return tryEach(len(cs.conns), dialers, func(i int) error { return cs.conns[i].once(cs.conns[i].own[0]) })
}

// Close closes all connections and waits for their goroutines.
func (cs *Callers) Close() {
	for _, c := range cs.conns {
		_ = c.Close()
	}
	cs.wg.Wait()
}
