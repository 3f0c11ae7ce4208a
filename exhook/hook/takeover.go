package hook

// disconnectReason is the field number in ClientDisconnectedRequest.
const disconnectReason = 2

// ReportsTakeover reports whether a request says that a connection has ended because a newer one has taken its session. The client is then
// still connected.
func ReportsTakeover(h Hook, request []byte) bool {
	if h != ClientDisconnected {
		return false
	}
	reason, _ := lastValue(request, disconnectReason, nil)
	return string(reason) == "takenover"
}
