package gossip

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestANodeThatIsAloneTriesOftenOnlyAfterItsStart(t *testing.T) {
	keys := keyFile(t, key('k'))
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int64
		network := &memory{hosts: make(map[string]*memoryHost)}
		start(t, Options{
			Name: "edge", Bind: "10.0.0.1:7946", Join: []string{"edges.test:7946"}, KeyFile: keys, Log: slog.New(slog.DiscardHandler),
			open: network.open, tune: func(*memberlist.Config) {}, rejoin: rejoinInterval,
			resolve: func(context.Context, string) ([]netip.Addr, error) {
				lookups.Add(1)
				return nil, errors.New("no such host")
			},
		})
		inAMinute := func(after time.Duration) int64 {
			time.Sleep(after)
			before := lookups.Load()
			time.Sleep(time.Minute)
			return lookups.Load() - before
		}
		if n := inAMinute(30 * time.Second); n < 11 {
			t.Errorf("%d attempts in a minute after the start, want one every 5 s", n)
		}
		if n := inAMinute(5 * time.Minute); n > 3 {
			t.Errorf("%d attempts in a later minute, want one in 30 s", n)
		}
	})
}
