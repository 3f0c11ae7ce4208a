package limits

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Most of the memory for a million connections is what each needs while it is
// idle. But a burst of handshakes leaves as much again as garbage, and Go returns
// that to the host only slowly.
const (
	// A burst is at least minBurst connections that come or go within burstInterval.
	minBurst      = 200
	burstInterval = 2 * time.Second
	// It is over when the number has fallen to this share of its peak. A fleet never becomes quiet.
	calmShare = 25 // percent
	// idleAfter is when connections that came in a burst and became idle have
	// released their buffers, and also their ciphers unless memory is plentiful.
	idleAfter = 10 * time.Second
)

// releaseMemory calls free after each burst of connections that come or go, and
// again after idleAfter, until ctx ends.
//
// A burst also lasts while the number of starting connections falls. A storm is accepted long before its setups are done, and calling free
// in between would delay connected clients, only to return memory that is needed again at once.
func releaseMemory(ctx context.Context, connections func() (accepted uint64, active int), starting func() int, free func()) {
	idle := time.NewTimer(idleAfter)
	idle.Stop()
	defer idle.Stop()
	var accepted, active uint64
	var setups int
	var peak uint64 // The maximum number of changes in one interval of the current burst, or 0 if there is no burst.
	for {
		select {
		case <-ctx.Done():
			return
		case <-idle.C:
			free()
			continue
		case <-beat.After(burstInterval):
		}
		total, n := connections()
		came := total - min(accepted, total) // the count shrinks when a listener is removed
		left := active + came - min(uint64(n), active+came)
		accepted, active = total, uint64(n)
		previousSetups := setups
		setups = starting()
		catchingUp := setups < previousSetups
		switch changes := max(came, left); {
		case changes < percentOf(peak, calmShare) && !catchingUp:
			peak = 0
			free()
			idle.Reset(idleAfter)
		case changes >= minBurst:
			peak = max(peak, changes)
			idle.Stop()
		}
	}
}
