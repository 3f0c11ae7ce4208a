package demo

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/edge/admin"
)

// ownName is the user name of the demo's devices, and the token of its commands. It only identifies them, and protects nothing.
const ownName = "mqedge-demo"

// visitorMonitor notices when the visitor, the person who runs the demo, changes what the demo measures. Its methods may be called
// concurrently.
type visitorMonitor struct {
	onChange func()

	commands sync.RWMutex           // Each of the visitor's commands holds the read lock while it runs.
	first    atomic.Pointer[string] // A sentence about the first change.
}

// wrapCommand notices the commands that the edge accepts. A rejected one, such as a drain with a typo, changes nothing.
func (v *visitorMonitor) wrapCommand(command http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer "+ownName {
			command(w, r)
			return
		}
		v.commands.RLock()
		defer v.commands.RUnlock()
		response := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
		command(response, r)
		if response.status < http.StatusBadRequest {
			v.changed(fmt.Sprintf("The edge has accepted a command from you (%s %s).", r.Method, admin.Printable(r.URL.Path)))
		}
	}
}

// observeLogin notices a client that is about to take over the session of one of the fleet's devices.
func (v *visitorMonitor) observeLogin(clientID, username string) {
	if isDevice(clientID) && username != ownName {
		v.changed(fmt.Sprintf("Your client has taken over the session of %s.", clientID))
	}
}

func (v *visitorMonitor) changed(description string) {
	v.first.CompareAndSwap(nil, &description)
	v.onChange()
}

// firstChange describes the visitor's first change, or returns "". It waits for running commands, whose effect may already be visible.
func (v *visitorMonitor) firstChange() string {
	v.commands.Lock()
	defer v.commands.Unlock()
	if description := v.first.Load(); description != nil {
		return *description
	}
	return ""
}

func (v *visitorMonitor) hasIntervened() bool { return v.firstChange() != "" }

// statusRecorder remembers the status of a response.
type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (s *statusRecorder) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}
