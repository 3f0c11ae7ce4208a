package hook

// reasonField is a protobuf field number in ClientDisconnectedRequest.
const reasonField = 2

// ReportsTakeover reports whether a request is a client.disconnected hook that a session takeover has caused. The client is then still
// online, on a newer connection.
func ReportsTakeover(h Hook, request []byte) bool {
	if h != ClientDisconnected {
		return false
	}
	reason, _ := lastValue(request, reasonField, nil)
	return string(reason) == "takenover"
}
