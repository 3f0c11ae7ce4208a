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

// filesPerMessage is below the limit of [upgrade.Channel.Send].
const filesPerMessage = 250

var errExited = errors.New("the waiting container has exited: see its log")

// Candidate is the serving process's handle on a process in another container that waits to replace it. It implements [upgrade.Launcher]
// and [upgrade.Process], for one upgrade at a time.
type Candidate struct {
	channel  *upgrade.Channel
	process  Process
	capacity chan limits.Capacity
	ended    chan struct{}
	launched atomic.Bool
	killOnce sync.Once
}

func newCandidate(c *upgrade.Channel, p Process) *Candidate {
	return &Candidate{channel: c, process: p, capacity: make(chan limits.Capacity, 1), ended: make(chan struct{})}
}

// Capacity asks for the candidate's current limits, since `docker update` changes them. The round trip also detects a paused container
// before it is sent any sockets.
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
		c.channel.Close() // Once unpaused, the candidate sees the close and connects again.
		return limits.Capacity{}, fmt.Errorf("the waiting container did not respond within %v: unpause or remove it", responseTimeout)
	}
}

// Launch sends the files to the candidate, which is already running.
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

// Pid returns 0, because the process is in another container.
func (c *Candidate) Pid() int { return 0 }

// Kill tells the process to exit, because no signal reaches another container.
func (c *Candidate) Kill() {
	c.killOnce.Do(func() {
		c.channel.Send(message{Kind: kindExit}, nil) // An error means that it has ended already.
	})
}

// Wait returns when the channel has closed. The exit status is unknown, so the result is a substitute for it in messages.
func (c *Candidate) Wait() string {
	<-c.ended
	return "in another container"
}

func (c *Candidate) sendFiles(files []*os.File) error {
	var descriptors []int
	for _, f := range files {
		descriptors = append(descriptors, int(f.Fd()))
	}
	for chunk := range slices.Chunk(descriptors, filesPerMessage) {
		if err := c.channel.Send(message{Kind: kindFiles}, chunk); err != nil {
			return err
		}
	}
	return c.channel.Send(message{Kind: kindStart}, nil)
}

// readLoop returns when the process has ended, or the channel is closed.
func (c *Candidate) readLoop() {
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

func (c *Candidate) noLongerWaits() bool {
	select {
	case <-c.ended:
		return true
	default:
		return c.launched.Load()
	}
}
