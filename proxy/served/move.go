package served

import "time"

// Obstacles and reasons for fallbacks, in addition to those of package takeover. They are part of the API and the metrics.
const (
	NotMQTT     = "not_mqtt"         // mqedge does not read MQTT on this connection.
	NotEnabled  = "not_enabled"      // The upstream does not move clients live.
	NotKept     = "connect_not_kept" // The client connected while its upstream did not move clients live.
	Unsupported = "unsupported"      // The operating system, the cipher suite or the TLS record layer does not allow it.
	Busy        = "busy"             // The connection is being set up, moved, closed or passed to another process.
	NoEndpoint  = "no_endpoint"      // No other endpoint is available.
	LocalLimit  = "local_limit"      // This process is short of memory or open files.
	MidPacket   = "mid_packet"       // A long packet is passing. No endpoint has got the client's CONNECT, so a later attempt may succeed.

	// TerminateChanged says that websocket.terminate was turned on or off after the client had connected.
	TerminateChanged = "terminate_changed"

	InternalError = "internal_error" // The move has run into a bug, and the connection was closed.
)

// Reasons of package takeover that decide what follows a move.
const (
	Refused        = "refused"         // The endpoints that have got the client's CONNECT have refused it.
	Unreachable    = "unreachable"     // No endpoint has got the client's CONNECT.
	SlowClient     = "slow_client"     // The old endpoint's response waits behind data that the client has yet to take.
	SessionMissing = "session_missing" // No endpoint has taken the client, and at least one has not found its session.
	SessionEnded   = "session_ended"   // The takeover has ended a session with expiry 0, as it does in EMQX 6.
	OldNodeSilent  = "old_node_silent" // The old endpoint has not responded.
)

// Prospect is what decides about the live move of a client in addition to its obstacle.
type Prospect struct {
	// Transient is set if the client could move, but its endpoint knows its session with expiry 0. See [SessionEnded].
	Transient bool
	// Remedy removes the obstacle, or makes the session one that is not transient.
	Remedy Remedy
	// Termination is what websocket.terminate would do for the client. It is independent of Remedy: either may be enough.
	Termination Termination
}

// Termination says whether a WebSocket client that cannot move live could do so if its listener had websocket.terminate.
type Termination uint8

// The effects of websocket.terminate.
const (
	TerminationUseless        Termination = iota
	TerminationSuffices                   // The keys of live_move that the upstream has would do the rest.
	TerminationMakesTransient             // The same, but the session would be transient, as in [Prospect].
	TerminationNeedsKeys                  // The upstream also lacks a key of live_move.
)

// Remedy is what a client lacks to move live. Most are keys of live_move, of which each needs or implies those before it.
type Remedy uint8

// The remedies.
const (
	NoRemedy Remedy = iota
	Grace
	Translate
	SessionExpiry
	Reconnect // The upstream has the key, but the client connected before it was set.
)

// MoveOutcome is what became of a client in [Conn].Move.
type MoveOutcome uint8

// The outcomes of a live move.
const (
	Stayed MoveOutcome = iota // The old endpoint still serves the client.
	Moved                     // Another endpoint serves it.
	Ended                     // Its connection has ended.
)

// MoveResult is the result of [Conn].Move. An endpoint's failure counts against that endpoint and leads to the next one, so there is a
// Reason only if none has taken the client.
type MoveResult struct {
	Outcome  MoveOutcome
	Reason   string // Why the client did not move; empty if it did.
	Endpoint string // The address of the new endpoint, if the client moved or the reason is [SessionMissing].
	// LeftEmpty is set if the attempt has left an empty session on that endpoint, which only MQTT 5 can discard.
	LeftEmpty bool
	Pause     time.Duration // How long the client's packets were held.
}

// Immovable has the methods Obstacle, Prospect and Move of a [Conn] that is not an MQTT connection.
type Immovable struct{}

// Obstacle returns [NotMQTT].
func (Immovable) Obstacle() string { return NotMQTT }

// Prospect returns none.
func (Immovable) Prospect() Prospect { return Prospect{} }

// Move reports that the connection stays.
func (Immovable) Move(_ string, done func(MoveResult)) { done(MoveResult{Reason: NotMQTT}) }
