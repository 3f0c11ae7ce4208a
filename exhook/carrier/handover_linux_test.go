package carrier

import (
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay"
)

// detach waits for the result of detaching the client's connection.
func (r *rig) detach(t *testing.T) (*relay.DetachedStream, relay.Stay) {
	t.Helper()
	close(r.answer)
	r.ready(t)
	var detached *relay.DetachedStream
	stays := make(chan relay.Stay, 1)
	(<-r.pairs).(relay.StreamPair).Detach(patience, func(d *relay.DetachedStream, why relay.Stay) {
		detached = d
		stays <- why
	})
	why := <-stays
	return detached, why
}

// wantSameConnection checks that a call succeeds without a new connection.
func (r *rig) wantSameConnection(t *testing.T) {
	t.Helper()
	if got, err := r.call("again"); err != nil || got != "again" {
		t.Fatalf("%q, %v", got, err)
	}
	if len(r.pairs) > 0 || len(r.ends) > 0 {
		t.Errorf("%d connections were opened and %d have ended", len(r.pairs), len(r.ends))
	}
}

func TestAConnectionContinuesIfItsHandoverFails(t *testing.T) {
	r := newRig(t, 1, nil)
	detached, _ := r.detach(t)
	detached.Resume()
	r.wantSameConnection(t)
}

func TestAnAdoptedConnectionIsServedAndEndsOnce(t *testing.T) {
	old, next := newRig(t, 1, nil), newRig(t, 1, nil)
	close(next.answer)
	next.ready(t)
	detached, _ := old.detach(t)
	fd, err := syscall.Dup(detached.FD)
	must.Succeed(t, err)
	_, err = next.Adopt(detached.Saved, fd, nil, &old.counters, func(res relay.Result) { next.ends <- res })
	must.Succeed(t, err)
	detached.Release()
	must.Succeed(t, old.Shutdown(t.Context()))
	old.wantSameConnection(t)
	old.client.Close()
	if res := next.end(t); res.FromClient != old.counters.FromClient.Load() || len(old.ends) > 0 {
		t.Errorf("%+v of %d bytes, and %d ends in the old process", res, old.counters.FromClient.Load(), len(old.ends))
	}
}

func TestAnAbandonedConnectionEnds(t *testing.T) {
	r := newRig(t, 1, nil)
	detached, _ := r.detach(t)
	detached.Close()
	if res := r.end(t); res.Err == nil {
		t.Errorf("%+v", res)
	}
}

func TestAConnectionStaysWithoutEventLoops(t *testing.T) {
	r := newRig(t, 0, nil)
	if detached, why := r.detach(t); detached != nil || why != relay.StaysSystem {
		t.Errorf("detached: %v, reason %q", detached != nil, why)
	}
	r.wantSameConnection(t)
}
