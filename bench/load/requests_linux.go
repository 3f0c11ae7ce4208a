package load

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/bench/site"
	"github.com/mqedge/mqedge/bench/stats"
)

const request = "GET /api/v5/status HTTP/1.1\r\nHost: bench.test\r\nUser-Agent: bench\r\nAccept: */*\r\n\r\n"

// RequestResult has the results of [Clients.Request]. OK counts responses, and Failed connections.
type RequestResult struct {
	Outcome
	P50 time.Duration `json:"p50"`
	P99 time.Duration `json:"p99"`
}

// Request sends one HTTP/1.1 request after the other on each connection, for d and at least once. The clients need [Options.HTTP].
func (cs *Clients) Request(d time.Duration) RequestResult {
	var (
		failed  failures
		ok      atomic.Int64
		latency stats.Histogram
	)
	until := time.Now().Add(d)
	each(len(cs.conns), len(cs.conns), func(_, i int) {
		c := cs.conns[i]
		_ = c.SetDeadline(until.Add(patience))
		for more := true; more; more = time.Now().Before(until) {
			began := time.Now()
			if err := c.get(); err != nil {
				failed.add(err)
				return
			}
			latency.Record(time.Since(began))
			ok.Add(1)
		}
	})
	return RequestResult{
		OK: int(ok.Load()), Failed: failed.byError(),
		P50: latency.Quantile(0.5), P99: latency.Quantile(0.99),
	}
}

func (c *client) get() error {
	if _, err := io.WriteString(c, request); err != nil {
		return err
	}
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return err
	}
	n, err := io.Copy(io.Discard, response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK || n != site.PageSize {
		return fmt.Errorf("the response is %s with %d bytes, want 200 with %d", response.Status, n, site.PageSize)
	}
	return nil
}
