package container

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade"
)

// filesPerMessage is below the maximum of a channel.
const filesPerMessage = 250

var errExited = errors.New("the waiting container has exited: see its log")

// Candidate is a waiting process in the view of the one that serves. It is an [upgrade.Launcher] and an [upgrade.Process], for one upgrade
// at a time.
type Candidate struct {
	channel  *upgrade.Channel
	process  Process
	capacity chan limits.Capacity
	ended    chan struct{}
	launched atomic.Bool
	kill     sync.Once
}

func newCandidate(c *upgrade.Channel, p Process) *Candidate {
	return &Candidate{channel: c, process: p, capacity: make(chan limits.Capacity, 1), ended: make(chan struct{})}
}

// Capacity asks for the limits that the process has now, since `docker update` changes them. It thereby finds a paused container before
// that is given anything.
func (c *Candidate) Capacity() (limits.Capacity, error) {
	if c.channel.Send(message{Kind: kindMeasure}, nil) != nil {
		return limits.Capacity{}, errExited
	}
	select {
	case capacity := <-c.capacity:
		return capacity, nil
	case <-c.ended:
		return limits.Capacity{}, errExited
	case <-time.After(responseTimeout):
		c.channel.Close() // It starts over when it runs again.
		return limits.Capacity{}, fmt.Errorf("the waiting container did not respond within %v: unpause or remove it", responseTimeout)
	}
}

// Launch implements [upgrade.Launcher].
func (c *Candidate) Launch(files []*os.File) (upgrade.Process, error) {
	c.launched.Store(true)
	if err := c.sendFiles(files); err != nil {
		c.channel.Close()
		return nil, fmt.Errorf("cannot pass the sockets to the waiting container: %w", err)
	}
	return c, nil
}

// String implements [upgrade.Launcher].
func (c *Candidate) String() string { return "mqedge " + c.process.Version + " in another container" }

// Pid implements [upgrade.Process].
func (c *Candidate) Pid() int { return 0 }

// Kill tells the process to exit, because no signal reaches another container.
func (c *Candidate) Kill() {
	c.kill.Do(func() {
		c.channel.Send(message{Kind: kindExit}, nil) // An error means that it has ended already.
	})
}

// Wait implements [upgrade.Process].
func (c *Candidate) Wait() string {
	<-c.ended
	return "in another container"
}

func (c *Candidate) sendFiles(files []*os.File) error {
	var descriptors []int
	for _, f := range files {
		descriptors = append(descriptors, int(f.Fd()))
	}
	for some := range slices.Chunk(descriptors, filesPerMessage) {
		if err := c.channel.Send(message{Kind: kindFiles}, some); err != nil {
			return err
		}
	}
	return c.channel.Send(message{Kind: kindStart}, nil)
}

// receive returns when the process has ended, or the channel is closed.
func (c *Candidate) receive() {
	defer close(c.ended)
	defer c.channel.Close()
	for {
		var m message
		if err := c.channel.ReceiveValue(&m); err != nil {
			return
		}
		if m.Kind == kindCapacity && len(c.capacity) == 0 {
			c.capacity <- m.Capacity
		}
	}
}

// gone reports whether the process no longer waits.
func (c *Candidate) gone() bool {
	select {
	case <-c.ended:
		return true
	default:
		return c.launched.Load()
	}
}
