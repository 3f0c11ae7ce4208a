package relay

import (
	"runtime"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestALoopKeepsItsPaceForOneTick(t *testing.T) {
	t.Parallel()
	var p turnRate
	for _, c := range []struct {
		tick        int64
		turns, want int
	}{{1, 3, 3}, {2, 60, 60}, {3, 5, 60}, {4, 2, 5}, {5, 90, 90}, {7, 1, 1}} {
		got := 0
		for range c.turns {
			got = p.countTurn(c.tick)
		}
		if got != c.want {
			t.Errorf("pace after %d turns at tick %d = %d, want %d", c.turns, c.tick, got, c.want)
		}
	}
}

// fewestDirectTurns returns the turns in a tick from which a loop waits directly.
func fewestDirectTurns(r *waitBackoff, now time.Duration) (turns int) {
	for !r.waitsDirectly(turns, now) {
		turns++
	}
	return turns
}

func TestAllButRestlessLoopsRestAfterAnInterruption(t *testing.T) {
	t.Parallel()
	var r waitBackoff
	if got := fewestDirectTurns(&r, time.Second); got != minDirectTurns {
		t.Errorf("before an interruption, loops wait directly from %d turns, want %d", got, minDirectTurns)
	}
	r.interrupted(time.Second)
	r.interrupted(time.Second + backoffTime/2) // Another loop does not prolong the backoff.
	for after, want := range map[time.Duration]int{0: alwaysDirectTurns, backoffTime - 1: alwaysDirectTurns, backoffTime: minDirectTurns} {
		if got := fewestDirectTurns(&r, time.Second+after); got != want {
			t.Errorf("%v after an interruption, loops wait directly from %d turns, want %d", after, got, want)
		}
	}
}

// This is what would happen if a version of Go kept its monitor thread awake.
func TestLoopsHardlyRestIfTheInterruptionsNeverEnd(t *testing.T) {
	t.Parallel()
	const milliseconds = 60_000
	var r waitBackoff
	var suspended, nextInterruption time.Duration
	for now := time.Duration(0); now < milliseconds*time.Millisecond; now += time.Millisecond {
		if r.backingOff(now) {
			nextInterruption = now + 20*time.Millisecond
		} else if now >= nextInterruption {
			r.interrupted(now)
			nextInterruption = now + 20*time.Millisecond
		}
		if fewestDirectTurns(&r, now) == busyTurns {
			suspended += time.Millisecond
		}
	}
	if suspended < 57*time.Second || suspended > 59*time.Second {
		t.Errorf("only busy loops waited directly for %v of a minute, want all but a few short trials of rests", suspended)
	}
}

func TestRestsGoOnIfSomeBringPeace(t *testing.T) {
	t.Parallel()
	var r waitBackoff
	now := time.Second
	for i := range 100 {
		if r.interrupted(now); !r.backingOff(now) {
			t.Fatalf("interruption %d begins no rest", i)
		}
		now += backoffTime
		if i%maxFailedBackoffs == maxFailedBackoffs-1 {
			now += minUninterrupted
		}
	}
}

func TestAnInterruptedLoopWaitsInTheNetpoller(t *testing.T) {
	t.Parallel()
	r := must.Value(New(RelayOptions{Loops: 2}))(t)
	defer r.Close()
	interrupted, other := r.loops[0], r.loops[1]
	interrupted.turnRate.previous = minDirectTurns
	for limit := time.Now().Add(patience); other.backoff.until.Load() == 0; {
		if time.Now().After(limit) {
			t.Fatal("no interruption has begun a rest")
		}
		go runtime.GC() // A collection interrupts threads with the same signal as the monitor thread.
		interrupted.wokeAt, interrupted.turnRate.current = time.Now(), 0
		interrupted.wait()
	}
	restEnds := r.began.Add(time.Duration(other.backoff.until.Load()))
	other.wokeAt, other.turnRate.previous = restEnds.Add(-time.Millisecond), minDirectTurns
	other.poller.gate.setDeadline(time.Now()) // A wait in the netpoller ends at once, and clears this deadline.
	if other.wait(); !other.poller.gate.deadline.IsZero() {
		t.Error("another loop has waited directly during the rest")
	}
}
