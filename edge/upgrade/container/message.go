package container

import (
	"time"

	"github.com/mqedge/mqedge/edge/limits"
)

// responseTimeout is how long the other process may take to respond. It leaves time to stop normally before Docker's SIGKILL after 10 s.
const responseTimeout = 5 * time.Second

// kind says what a message is. The values are part of the protocol.
type kind string

const (
	kindHello    kind = "hello"    // New process: I am starting.
	kindWait     kind = "wait"     // Old process: wait to replace me.
	kindMeasure  kind = "measure"  // Old: report your limits.
	kindCapacity kind = "capacity" // New: these are my limits.
	kindFiles    kind = "files"    // Old: inherit these descriptors.
	kindStart    kind = "start"    // Old: you have all descriptors.
	kindExit     kind = "exit"     // Old: the upgrade has failed.
)

// message is what the processes send each other. They may be of any two versions, so fields and kinds can be added, but not changed.
type message struct {
	Kind     kind            // Each field below names the kinds that use it.
	Process  Process         // hello, wait
	Network  string          // hello: the id of the sender's network namespace
	Identity Identity        // hello
	Capacity limits.Capacity // capacity
}

// Process describes a process to the other one, and in the status.
type Process struct {
	Version string    `json:"version"`
	Started time.Time `json:"started"`
}
