package mqtt

// The ports that IANA has registered for MQTT.
const (
	Port    = 1883
	TLSPort = 8883
)

// IsBrokerPort reports whether a port is one at which brokers usually listen.
func IsBrokerPort(port uint16) bool {
	switch port {
	case Port, TLSPort:
	case 8083, 8084: // EMQX's defaults for WebSocket.
	case 1884, 11883, 21883, 31883, 8884, 18883, 28883: // For further listeners or nodes on the same host.
	default:
		return false
	}
	return true
}
