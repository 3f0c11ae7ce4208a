package mqtt

// IsIANAPort reports whether IANA has registered a port for MQTT, without or with TLS.
func IsIANAPort(port int) bool { return port == 1883 || port == 8883 }

// IsBrokerPort reports whether a port is one at which brokers usually listen.
func IsBrokerPort(port uint16) bool {
	switch port {
	case 8083, 8084: // EMQX's defaults for WebSocket.
	case 1884, 11883, 21883, 31883, 8884, 18883, 28883: // For further listeners or nodes on the same host.
	default:
		return IsIANAPort(int(port))
	}
	return true
}
