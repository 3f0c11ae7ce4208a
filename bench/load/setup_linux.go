package load

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/bench/stats"
)

// SetupOptions describe connections that are closed after CONNACK.
type SetupOptions struct {
	Options
	Workers int  `json:"workers"` // each opens one connection after the other
	Resume  bool `json:"resume"`  // resume the TLS session of the previous connection
}

// SetupResult has the results.
type SetupResult struct {
	Outcome
	Resumed int           `json:"resumed"`
	MLKEM   int           `json:"mlkem"` // handshakes with X25519MLKEM768
	P50     time.Duration `json:"p50"`   // from the dial to CONNACK
	P99     time.Duration `json:"p99"`
}

// Setups opens connections, exchanges CONNECT and closes them. It keeps the TLS sessions of its workers between runs. The zero value is ready
// for use.
type Setups struct {
	sessions []tls.ClientSessionCache // by worker
}

// Run returns when all connections are closed.
func (s *Setups) Run(ctx context.Context, opts SetupOptions) (SetupResult, error) {
	config, err := opts.tls()
	if err != nil {
		return SetupResult{}, err
	}
	configs := make([]*tls.Config, opts.Workers)
	for i := range configs {
		configs[i] = s.config(config, i, opts.Resume)
	}
	var (
		failed             failures
		ok, resumed, mlkem atomic.Int64
		latency            stats.Histogram
	)
	each(opts.Conns, opts.Workers, func(worker, i int) {
		began := time.Now()
		c, err := opts.open(ctx, configs[worker])
		if err == nil {
			err = c.greet(fmt.Sprintf("bench-%05d", i), opts.Options)
		}
		if err != nil {
			failed.add(err)
			return
		}
		latency.Record(time.Since(began))
		ok.Add(1)
		if c.resumed {
			resumed.Add(1)
		}
		if c.mlkem {
			mlkem.Add(1)
		}
		_ = c.Close()
	})
	return SetupResult{
		OK: int(ok.Load()), Failed: failed.byError(),
		Resumed: int(resumed.Load()), MLKEM: int(mlkem.Load()),
		P50: latency.Quantile(0.5), P99: latency.Quantile(0.99),
	}, nil
}

// config returns the TLS configuration of a worker. Its cache has only the newest ticket.
func (s *Setups) config(base *tls.Config, worker int, resume bool) *tls.Config {
	if base == nil || !resume {
		return base
	}
	for len(s.sessions) <= worker {
		s.sessions = append(s.sessions, tls.NewLRUClientSessionCache(1))
	}
	config := base.Clone()
	config.ClientSessionCache = s.sessions[worker]
	return config
}
