package hook

// disconnectReason is the field number in ClientDisconnectedRequest.
const disconnectReason = 2

// ReportsTakeover reports whether a hook's request is a client.disconnected for a connection whose session a newer one has taken over. The
// client is then still connected.
func ReportsTakeover(h Hook, request []byte) bool {
	if h != ClientDisconnected {
		return false
	}
	reason, _ := lastValue(request, disconnectReason, nil)
	return string(reason) == "takenover"
}
