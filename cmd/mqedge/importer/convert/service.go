package convert

import "slices"

// LikelyBroker reports whether the endpoints are probably ports of brokers, assuming that brokers run on their hosts. Such endpoints may
// get the name of a broker's node, so a false positive would drain another service together with that node. It therefore needs more
// evidence than [Stream.Broker].
//
// s.Names must not include host names, because a name such as emqx1 says nothing about one port of that host.
func (s Stream) LikelyBroker() bool {
	listenerPorts, endpointPorts := s.Front, s.Behind
	switch {
	case slices.ContainsFunc(endpointPorts, otherServicePort), slices.ContainsFunc(s.Names, NamesGRPC):
		return false
	case allPortsAre(endpointPorts, mqttPort):
		return true
	case slices.ContainsFunc(s.Names, namesDashboard):
		return false
	case allPortsAre(endpointPorts, mqttPort, webSocketPort): // Either kind.
		return true
	}
	hasBrokerName := slices.ContainsFunc(s.Names, namesBroker)
	if s.HTTP {
		return hasBrokerName && slices.ContainsFunc(s.Names, namesWebSocket)
	}
	listensForWebSocket := allPortsAre(listenerPorts, webSocketPort) && !allPortsAre(listenerPorts, DashboardPort) // 18084 is both.
	hasBrokerPort := slices.ContainsFunc(listenerPorts, mqttPort) || listensForWebSocket
	return hasBrokerPort || hasBrokerName && (slices.ContainsFunc(listenerPorts, tlsPort) || slices.ContainsFunc(s.Names, namesTransport))
}

func namesTransport(name string) bool {
	return namesWebSocket(name) || namesTLS(name) || slices.ContainsFunc(words(name), func(w string) bool { return w == "ssl" || w == "tls" })
}
