package served

import "time"

// A live move gives a connected MQTT client another endpoint without a reconnect. These constants, and the reasons of package takeover, say
// why a client cannot move (its obstacle) or why a move has failed. They are part of the API and the metrics.
const (
	NotMQTT     = "not_mqtt"         // mqedge does not read MQTT on this connection.
	NotEnabled  = "not_enabled"      // The upstream does not move clients live.
	NotKept     = "connect_not_kept" // The client's CONNECT was not stored, because live moves were off when it connected.
	Unsupported = "unsupported"      // The operating system, the cipher suite or the TLS record layer does not allow it.
	Busy        = "busy"             // The connection is being set up, moved, closed or passed to another process.
	NoEndpoint  = "no_endpoint"      // No other endpoint is available.
	LocalLimit  = "local_limit"      // This process is short of memory or open files.
	MidPacket   = "mid_packet"       // A long packet is in transit. No CONNECT was sent yet, so a later attempt may succeed.

	// TerminateChanged says that the setting websocket.terminate (see [Termination]) was turned on or off after the client had connected.
	TerminateChanged = "terminate_changed"

	InternalError = "internal_error" // The move has run into a bug, and the connection was closed.
)

// These are copies of the reasons in package takeover that callers of [Conn].Move have to tell apart.
const (
	Refused        = "refused"         // Every endpoint that received the client's CONNECT has refused it.
	Unreachable    = "unreachable"     // The client's CONNECT could not be sent to any endpoint.
	SlowClient     = "slow_client"     // The old endpoint's response waits behind data that the client has not read yet.
	SessionMissing = "session_missing" // No endpoint has accepted the client, and at least one has not found its session.
	SessionEnded   = "session_ended"   // The takeover has ended a session with expiry 0, as it does in EMQX 6.
	OldNodeSilent  = "old_node_silent" // The old endpoint has not responded.
)

// A takeover ends the delivery of the retained messages that follow a SUBSCRIBE, and the new node does not send the rest.
const (
	// RetainedTime is how long after a SUBSCRIBE a live move should wait.
	RetainedTime = 5 * time.Second
	// JustSubscribed is the reason of a move that has stopped before its login, because the client subscribed after the move had begun. It
	// is no failure, and is neither counted nor shown. A move that begins within RetainedTime of a SUBSCRIBE does not stop for another one.
	JustSubscribed = "just_subscribed"
)

// Prospect is an assessment of a client's live move: whether it would put the session at risk, and which setting would help.
type Prospect struct {
	// Transient is set if the client could move, but its session has expiry 0 at the endpoint, so a move may end it. See [SessionEnded].
	Transient bool
	// Subscribed is when a client that could move has sent its latest SUBSCRIBE, or zero. See [RetainedTime].
	Subscribed time.Time
	// Remedy would remove the obstacle, or give a transient session an expiry.
	Remedy Remedy
	// Termination is what websocket.terminate would do for the client. It is independent of Remedy: either may be enough.
	Termination Termination
}

// Termination says whether WebSocket termination would let a client move live. As in TLS termination, mqedge then removes the WebSocket
// layer, and sends plain MQTT to the endpoint. The listener setting is websocket.terminate.
type Termination uint8

const (
	TerminationUseless        Termination = iota // It would not help.
	TerminationSuffices                          // The client could move, with the upstream's current live_move settings.
	TerminationMakesTransient                    // The client could move, but its session would be transient; see [Prospect].
	TerminationNeedsKeys                         // The upstream would also need more settings under live_move.
)

// Remedy is what a client needs to move live, usually a setting under the upstream's live_move. The remedies are cumulative: Translate
// includes Grace, and SessionExpiry includes both.
type Remedy uint8

const (
	NoRemedy      Remedy = iota
	Grace                // live_move.grace, a minimum for the session expiry and the will delay
	Translate            // live_move.translate, which presents MQTT 3 clients to the endpoint as MQTT 5 clients
	SessionExpiry        // live_move.session_expiry, the expiry for the persistent sessions of translated clients
	Reconnect            // The needed settings are on, but were not when the client connected.
)

// MoveOutcome is what became of a client in [Conn].Move.
type MoveOutcome uint8

const (
	Stayed MoveOutcome = iota // The old endpoint still serves the client.
	Moved                     // Another endpoint serves it.
	Ended                     // Its connection has ended.
)

// MoveResult is the result of [Conn].Move. One move may try several endpoints.
type MoveResult struct {
	Outcome  MoveOutcome
	Reason   string // Why the client did not move; empty if it did.
	Endpoint string // The address of the new endpoint, if the client moved or the reason is [SessionMissing].
	// LeftEmpty is set if the attempt has created an empty session on Endpoint, and mqedge could not discard it.
	LeftEmpty bool
	Pause     time.Duration // How long the client's packets were held.
}

// Immovable implements Obstacle, Prospect and Move. Embed it in a [Conn] that is not an MQTT connection.
type Immovable struct{}

// Obstacle returns [NotMQTT].
func (Immovable) Obstacle() string { return NotMQTT }

// Prospect returns the zero value.
func (Immovable) Prospect() Prospect { return Prospect{} }

// Move reports that the connection stays.
func (Immovable) Move(reason string, done func(MoveResult)) { done(MoveResult{Reason: NotMQTT}) }
