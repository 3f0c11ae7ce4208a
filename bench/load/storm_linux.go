package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/mqedge/mqedge/bench/device"
)

// StormOptions describe TLS clients that all connect at once or within a short time, and stay connected.
type StormOptions struct {
	Options
	Resume  bool          `json:"resume"`  // All clients have a session ticket.
	Timeout time.Duration `json:"timeout"` // The maximum duration of an attempt, from the dial to CONNACK.
	Pause   time.Duration `json:"pause"`   // The time between two attempts.
	Jitter  time.Duration `json:"jitter"`  // Each pause is longer by a random time up to this.
	Spread  time.Duration `json:"spread"`  // The first attempts are spread evenly over this time.
	Delay   time.Duration `json:"delay"`   // The time between the server's handshake and CONNECT, which stands for a round trip.
	GiveUp  time.Duration `json:"give_up"` // No attempt begins after this time.
}

// StormResult has the results. Failed counts attempts.
type StormResult struct {
	Outcome
	Resumed int           `json:"resumed"`
	P99     time.Duration `json:"p99"`  // until 99 % of the clients were connected; 0 if fewer were
	Took    time.Duration `json:"took"` // until every client was connected or had given up
}

// Storm returns when every client is connected or has given up. Its clients are those of package device.
func Storm(ctx context.Context, opts StormOptions) (*Clients, StormResult, error) {
	hello := device.NewHello(opts.ServerName)
	if opts.Resume {
		first, err := opts.attempt(ctx, hello, "storm")
		if err != nil {
			return nil, StormResult{}, fmt.Errorf("load: get a session ticket: %w", err)
		}
		_ = first.Close()
		if hello = first.Conn.(*device.Conn).Resumption(); hello == nil {
			return nil, StormResult{}, errors.New("load: no session ticket came before CONNACK")
		}
	}
	var (
		all    Clients
		result StormResult
		failed failures
		times  []time.Duration
		mu     sync.Mutex
	)
	began := time.Now()
	each(opts.Conns, opts.Conns, func(_, i int) {
		time.Sleep(opts.Spread * time.Duration(i) / time.Duration(opts.Conns))
		for ctx.Err() == nil && time.Since(began) < opts.GiveUp {
			c, err := opts.attempt(ctx, hello, fmt.Sprintf("storm-%05d", i))
			if err != nil {
				failed.add(err)
				time.Sleep(opts.Pause + rand.N(opts.Jitter+1))
				continue
			}
			mu.Lock()
			all.conns, times = append(all.conns, c), append(times, time.Since(began))
			if c.resumed {
				result.Resumed++
			}
			mu.Unlock()
			return
		}
	})
	result.Took = time.Since(began)
	result.Outcome = Outcome{OK: len(all.conns), Failed: failed.byError()}
	if needed := (opts.Conns*99 + 99) / 100; len(times) >= needed {
		result.P99 = times[needed-1]
	}
	return &all, result, nil
}

func (o StormOptions) attempt(ctx context.Context, hello *device.Hello, id string) (*client, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	tcp, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", o.Addr)
	if err != nil {
		return nil, err
	}
	inTime := context.AfterFunc(ctx, func() { _ = tcp.Close() })
	secure, err := hello.Handshake(tcp)
	if err != nil {
		return nil, err
	}
	time.Sleep(o.Delay)
	c := newClient(secure, tcp.(*net.TCPConn))
	c.resumed = secure.Resumed
	if err := c.greet(id, o.Options); err != nil {
		return nil, err
	}
	if !inTime() {
		return nil, ctx.Err()
	}
	return c, nil
}
