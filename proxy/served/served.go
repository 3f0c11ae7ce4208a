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

// Conn is a client's connection, or one endless response on an HTTP connection. It stays valid after the connection has ended, and its methods
// may be called from any goroutine.
type Conn interface {
	// Info describes the connection as it is now. It does not allocate, because it is called for a million connections at a time.
	Info() Info
	// Traits returns what filters and bans compare of the client. It has no address if the connection is that of a load balancer and carries the
	// requests of many clients. It is zero for a response or a call that its connection stands for.
	Traits() group.Client
	// Destination returns the upstream that the client would reach if it connected again now, and whether a share takes part in that decision,
	// or did when the client connected or at an earlier call. The upstream is empty if the client would be refused, if its listener has been
	// removed, or if Info has no upstream.
	Destination() (upstream string, routedByShare bool)
	// Misplaced reports whether the client might reach another endpoint of its upstream if it connected again now. It is false if its hash key
	// belongs to the endpoint that it has.
	Misplaced() bool
	// Revoked reports whether the listener's CRLs name the client's certificate or a CA above it. It is false if the certificate is not known.
	Revoked() bool
	// Close ends the connection at the next packet boundary, with one of the reasons of package reason. An unfinished exchange may take the given
	// time. A revoked client is closed at once. Close does not wait.
	//
	// A live move counts as such an exchange, and tries no further endpoint. When the time is up, which is after half a second at least,
	// its outstanding login is reset, and then the client is disconnected.
	// The earliest time of several calls counts.
	Close(reason string, within time.Duration)
	// Obstacle returns why the client cannot move to another endpoint without reconnecting, or "" if it can. If its upstream does not move clients
	// live, the result is what it would otherwise be, as far as that is known.
	Obstacle() string
	// Prospect says what else decides whether the client can move.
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

	// Upstream and Endpoint, an address, are empty while the connection is being set up, and if each of its requests or calls has its own.
	Upstream, Endpoint string
	// Calls is set for gRPC connections, which a process that stops keeps until all others have ended.
	Calls bool
	// Orphaned is set if the endpoint has closed an MQTT connection, which only waits for its client to notice. It is also set
	// if the client has neither sent nor taken anything for so long that the endpoint must have tried to.
	Orphaned bool
	// Opaque is set if mqedge does not read what the connection carries, and so cannot know whether it has an MQTT session.
	Opaque bool

	ClientID string // Empty without MQTT, and before CONNECT.
	Assigned bool   // The endpoint chose the client id.
	// Persistent is set if the client chose its id and its MQTT session outlives the connection.
	Persistent bool
	// Expiry is how long that session outlives the connection. It is zero if no end is known.
	Expiry time.Duration
	// Key recognises the client when it connects again. It is a hash of the client id that it chose, or else of its IP address. All edges compute
	// the same key.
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
	Name       string // The node or else the name of that endpoint, if it has one.
	Session    Session
}

// Session is what an endpoint has told a client that asked for its persistent session. The values pass between processes and edges.
type Session uint8

// An endpoint says nothing to a client that asks for a clean start, or that speaks MQTT 3.1. An adopted connection is Untold too.
const (
	Untold Session = iota
	Resumed
	Missing
)
