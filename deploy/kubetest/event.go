// Package kubetest tests the Helm chart in a real Kubernetes cluster, with real EMQX. The tests have the build tag kubernetes, and
// `make test-kubernetes` runs them. They use kubectl and helm as an operator would.
//
// The MQTT clients and the hook servers run inside the cluster; their program is in the directory workload. The clients print an [Event]
// for everything that happens to them, and the tests read the events from the pod's log.
package kubetest

import "time"

// Clients is the number of clients that stay connected. Five of six can move live.
const Clients = 300

// Kind says what happened to a client.
type Kind string

// The kinds of events.
const (
	Connected    Kind = "connected"    // A client has logged in.
	Disconnected Kind = "disconnected" // A client has lost its connection.
	Visited      Kind = "visited"      // A short-lived client has logged in. These show what new clients experience at any moment.
	Failed       Kind = "failed"       // An attempt to log in has failed, and will be repeated.
)

// Event is one line of the clients' output, in JSON.
type Event struct {
	Time    time.Time     `json:"time"`
	Kind    Kind          `json:"kind"`
	Client  string        `json:"client"`
	Movable bool          `json:"movable,omitempty"` // The client can move live.
	Wait    time.Duration `json:"wait,omitempty"`    // From the first attempt to log in until the CONNACK that accepted it.
	Error   string        `json:"error,omitempty"`
}
