package takeover

// Reason says why a client cannot be moved from its old broker node to a new one while it stays connected, or why such a live move failed.
// The values are part of a saved [Session], so new ones go at the end.
type Reason uint8

const (
	None Reason = iota

	// Obstacles: properties of the client or its connection that rule out a live move before one begins.
	CleanSession
	CleanSessionWithWill
	WillWithoutDelay // The takeover would publish the will.
	Version31        // The CONNACK of MQTT 3.1 does not say whether the new node has found the session.
	EnhancedAuthentication
	UnknownClientID // The node has assigned the client id without revealing it.
	TopicAliases    // The new node would not know the aliases.
	Malformed
	Closing

	// Failures of a move.
	Unreachable
	Refused
	SessionMissing
	LimitsDiffer
	TimedOut
	OldNodeClosed
	NewNodeClosed
	UnexpectedPacket
	PacketTooLarge
	SessionEnded
	OldNodeSilent

	NotTranslated // An obstacle: an MQTT 3 client could not be presented to its node as an MQTT 5 client.
	SlowClient    // A failure: the old node's response waits behind data that the client has not read.
)

var reasons = [...]struct{ name, text string }{
	CleanSession:           {"clean_session", "clean session"},
	CleanSessionWithWill:   {"clean_session_with_will", "clean session with a will"},
	WillWithoutDelay:       {"will_without_delay", "will without a delay"},
	Version31:              {"mqtt_3_1", "MQTT 3.1"},
	EnhancedAuthentication: {"enhanced_authentication", "enhanced authentication"},
	UnknownClientID:        {"unknown_client_id", "unknown client id"},
	TopicAliases:           {"topic_aliases", "topic aliases"},
	Malformed:              {"malformed", "malformed packets"},
	Closing:                {"closing", "connection already closing"},
	Unreachable:            {"unreachable", "new node unreachable"},
	Refused:                {"refused", "refused by the new node"},
	SessionMissing:         {"session_missing", "session not found by the new node"},
	LimitsDiffer:           {"limits_differ", "stricter limits on the new node"},
	TimedOut:               {"timeout", "timeout"},
	OldNodeClosed:          {"old_node_closed", "closed by the old node"},
	NewNodeClosed:          {"new_node_closed", "closed by the new node"},
	UnexpectedPacket:       {"unexpected_packet", "unexpected packet from a node"},
	PacketTooLarge:         {"packet_too_large", "packet too large to hold"},
	SessionEnded:           {"session_ended", "session ended by the takeover"},
	OldNodeSilent:          {"old_node_silent", "no response from the old node"},
	NotTranslated:          {"not_translated", "not translated, because the node sets server_keepalive or has refused MQTT 5"},
	SlowClient:             {"slow_client", "busy with a slow download"},
}

// Reasons returns all reasons except None.
func Reasons() []Reason {
	all := make([]Reason, len(reasons)-1)
	for i := range all {
		all[i] = Reason(i + 1)
	}
	return all
}

// ReasonNamed is the inverse of [Reason.String]. An unknown name is None.
func ReasonNamed(name string) Reason {
	for i := range reasons {
		if reasons[i].name == name {
			return Reason(i)
		}
	}
	return None
}

// String returns the stable name that logs, metrics and the API use. It is "" for None.
func (r Reason) String() string { return reasons[r].name }

// Text returns a phrase for people.
func (r Reason) Text() string { return reasons[r].text }
