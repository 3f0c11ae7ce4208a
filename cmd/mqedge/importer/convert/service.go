package convert

import "slices"

// LikelyBroker reports whether the endpoints are probably ports of brokers, given that brokers run on their hosts. It needs more evidence
// than [Stream.Broker], because a mistake would drain another service together with a node. Names must not include those of the hosts.
func (s Stream) LikelyBroker() bool {
	switch {
	case slices.ContainsFunc(s.Behind, otherPort), slices.ContainsFunc(s.Names, NamesGRPC):
		return false
	case all(s.Behind, mqttPort):
		return true
	case slices.ContainsFunc(s.Names, namesDashboard):
		return false
	case all(s.Behind, mqttPort, webSocketPort):
		return true
	}
	named := slices.ContainsFunc(s.Names, namesBroker)
	if s.HTTP {
		return named && slices.ContainsFunc(s.Names, namesWebSocket)
	}
	hasBrokerPort := slices.ContainsFunc(s.Front, mqttPort) || all(s.Front, webSocketPort) && !all(s.Front, DashboardPort)
	return hasBrokerPort || named && (slices.ContainsFunc(s.Front, secure) || slices.ContainsFunc(s.Names, namesTransport))
}

func namesTransport(name string) bool {
	return namesWebSocket(name) || namesTLS(name) || slices.ContainsFunc(words(name), func(w string) bool { return w == "ssl" || w == "tls" })
}
