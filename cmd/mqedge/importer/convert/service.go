package convert

import "slices"

// LikelyBroker guesses whether an endpoint on a broker's host is one more port of that broker, or another service. A false positive
// would drain that service together with the broker's node, so it needs more evidence than [Stream.Broker].
//
// s.Names must hold only upstream names, because a host name such as emqx1 says nothing about one port of that host.
func (s Stream) LikelyBroker() bool {
	listenerPorts, endpointPorts := s.Front, s.Behind
	hasGRPCName, hasDashboardName := slices.ContainsFunc(s.Names, NamesGRPC), slices.ContainsFunc(s.Names, isDashboardName)
	switch {
	case slices.ContainsFunc(endpointPorts, isOtherServicePort), hasGRPCName:
		return false
	case allPortsAre(endpointPorts, isMQTTPort):
		return true
	case hasDashboardName: // A web application may use a WebSocket port, but hardly an MQTT port.
		return false
	case allPortsAre(endpointPorts, isMQTTPort, isWebSocketPort): // Either kind.
		return true
	}
	hasBrokerName := slices.ContainsFunc(s.Names, isBrokerName)
	if s.HTTP {
		return hasBrokerName && slices.ContainsFunc(s.Names, isWebSocketName)
	}
	listensForWebSocket := allPortsAre(listenerPorts, isWebSocketPort) && !allPortsAre(listenerPorts, DashboardPort) // 18084 is both.
	hasBrokerPort := slices.ContainsFunc(listenerPorts, isMQTTPort) || listensForWebSocket
	return hasBrokerPort || hasBrokerName && (slices.ContainsFunc(listenerPorts, isTLSPort) || slices.ContainsFunc(s.Names, isTransportName))
}

func isTransportName(name string) bool {
	isSSLOrTLS := func(word string) bool { return word == "ssl" || word == "tls" }
	return isWebSocketName(name) || isTLSName(name) || slices.ContainsFunc(words(name), isSSLOrTLS)
}
