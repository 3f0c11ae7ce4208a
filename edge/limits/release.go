package limits

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// A burst of handshakes leaves as much garbage as the connections need when idle, and Go returns that memory to the host only slowly.
const (
	// A burst is at least minBurst connections that come or go within burstInterval.
	minBurst      = 200
	burstInterval = 2 * time.Second
	// A burst is over when that rate falls below this percentage of its peak. In a large fleet, the rate never reaches zero.
	calmPercent = 25
	// idleAfter is when connections that came in a burst and became idle have
	// released their buffers, and also their ciphers unless memory is plentiful.
	idleAfter = 10 * time.Second
)

// releaseMemory calls free after each burst of connections that come or go, and
// again after idleAfter, until ctx ends.
//
// A burst also lasts while the number of connections in setup is falling, because handshakes finish long after they were accepted. Calling
// free earlier would delay connected clients, only to return memory that is needed again at once.
func releaseMemory(ctx context.Context, connections func() (accepted uint64, active int), countSetups func() int, free func()) {
	idle := time.NewTimer(idleAfter)
	idle.Stop()
	defer idle.Stop()
	var prevAccepted, prevActive uint64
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
		accepted, active := connections()
		came := accepted - min(prevAccepted, accepted) // the count shrinks when a listener is removed
		activeIfNoneLeft := prevActive + came
		left := activeIfNoneLeft - min(uint64(active), activeIfNoneLeft)
		prevAccepted, prevActive = accepted, uint64(active)
		previousSetups := setups
		setups = countSetups()
		catchingUp := setups < previousSetups
		switch changes := max(came, left); {
		case changes < percentOf(peak, calmPercent) && !catchingUp:
			peak = 0
			free()
			idle.Reset(idleAfter)
		case changes >= minBurst:
			peak = max(peak, changes)
			idle.Stop()
		}
	}
}
