// Package served describes open client connections to the code that decides which connections have to move, for example in a drain. Package
// proxy implements [Conn], and the packages under edge/maintenance use it.
//
// Selecting a connection and ending it are separate steps, because a drain spreads its work over time. The caller can examine a Conn, keep
// it for later, and close or move it when its turn has come. A Conn stays valid if the client disconnects in the meantime.
package served

import (
	"time"

	"github.com/mqedge/mqedge/proxy/group"
)

// Conn is a client's connection, or one HTTP response or gRPC call that may never end, such as an event stream. It stays valid after the
// connection has ended, and its methods may be called from any goroutine.
type Conn interface {
	// Info describes the connection as it is now. It does not allocate, because it is called for a million connections at a time.
	Info() Info
	// Traits returns the values by which an operator can select or block the client. The address is unset if the Conn is a load
	// balancer's connection for many clients. If the Conn is one response or call, at most the address is set, from a forwarding header.
	Traits() group.Client
	// Destination returns the upstream that the client would reach if it reconnected now. That is empty if the client would be refused, if
	// its listener has been removed, or if Info has no upstream.
	//
	// matchedPercentRoute says that the client meets, or once met, the conditions of a route for a percentage of the clients. A reroute
	// uses it to select clients.
	Destination() (upstream string, matchedPercentRoute bool)
	// Misplaced reports whether a rebalance may move the client. Some balancing policies, such as hashing, prefer one endpoint for a client.
	// Then it is true if that endpoint is another one and has capacity. Under other policies, it is true for any connection with an endpoint.
	Misplaced() bool
	// Revoked reports whether the listener's CRLs name the client's certificate or a CA above it. It is false if the certificate is not known.
	Revoked() bool
	// Close ends the connection at the next packet boundary, with one of the reasons of package reason. within is the time allowed for an
	// unfinished QoS 2 exchange or request. If Close is called several times, the earliest deadline applies. A client whose certificate is
	// revoked is closed at once. Close does not wait.
	//
	// A Move in progress gets the same time, but at least half a second, and tries no further endpoint. After that, its connection to
	// the new endpoint is aborted, and the client is disconnected.
	Close(reason string, within time.Duration)
	// Obstacle returns why the client cannot move live, that is, to another endpoint without reconnecting. It returns "" if the client can.
	// If live moves are off for the upstream, it returns the obstacle that would remain if they were on, as far as that is known.
	Obstacle() string
	// Prospect predicts, without moving the client, whether a live move could end its session. It also names the setting that would help.
	Prospect() Prospect
	// Move tries to give the client another endpoint of its upstream while it stays connected. It does not wait, and calls done once, possibly
	// before it returns. done must not block. If the attempt costs the client its connection, the access log has the given reason.
	Move(reason string, done func(MoveResult))
}

// State is the stage of a connection's life.
type State uint8

// The states, in the order in which a connection has them.
const (
	Connecting State = iota // It has no endpoint yet.
	Open
	Closing // Close was called, or the connection has ended.
)

// Info describes a connection.
type Info struct {
	State    State
	Listener string
	Since    time.Time // When the connection was accepted.

	// The upstream's name and the endpoint's address. They are empty during the setup, and if each request or call is balanced separately.
	Upstream, Endpoint string
	// Calls is set if the connection carries gRPC calls. A shutdown keeps it until all non-gRPC connections have ended.
	Calls bool
	// Orphaned is set if the endpoint has closed an MQTT connection, but the client has not noticed yet. It is also set if the client has
	// neither sent nor read anything for so long that the endpoint must have tried to close it.
	Orphaned bool
	// Opaque is set if mqedge does not read what the connection carries, and so cannot know whether it has an MQTT session.
	Opaque bool

	ClientID string // Empty without MQTT, and before CONNECT.
	Assigned bool   // The endpoint has assigned the client id.
	// Persistent is set if the client chose its id and its MQTT session outlives the connection.
	Persistent bool
	// Expiry is how long that session outlives the connection. It is zero if no end is known.
	Expiry time.Duration
	// Key recognises the client when it connects again. It is a hash of the client id that it chose, or else of its IP address. All mqedge
	// instances compute the same key.
	Key uint64
}

// Arrival is the outcome of a client's attempt to reach an upstream.
type Arrival struct {
	Key        uint64 // As in [Info].
	HasID      bool   // The client chose its id.
	Persistent bool   // As in [Info].
	At         time.Time
	Upstream   string
	Endpoint   string // The address of the endpoint that accepted the client. It is empty if the client was refused.
	Name       string // The name of the endpoint's node, or else the endpoint's own name, if any.
	Session    Session
}

// Session says whether an endpoint has resumed a client's persistent session, according to Session Present in its CONNACK. The numeric
// values are sent to other mqedge processes, so they must not change.
type Session uint8

const (
	Untold Session = iota // Unknown: the client asked for no session, speaks MQTT 3.1, was refused, or was handed over in an upgrade.
	Resumed
	Missing
)
