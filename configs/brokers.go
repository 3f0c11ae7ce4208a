package configs

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// PassesMQTT reports whether the file shows that a listener with protocol tcp, which does not read its clients' bytes, sends MQTT to an
// upstream: it listens on a port that is registered for MQTT, or the upstream is checked or used as a broker. served is [Config.Served].
func (c *Config) PassesMQTT(l *Listener, upstream string, served Served) bool {
	if l.Protocol != "tcp" {
		return false
	}
	health := c.Upstreams[upstream].Health
	checkedAsBroker := health.Active.Type == "mqtt" || health.Delivery != nil
	usedAsBroker := served.With(upstream, "mqtt") || served.With(upstream, "mqtt_ws")
	return checkedAsBroker || usedAsBroker || slices.ContainsFunc(l.Bind, hasMQTTPort)
}

func hasMQTTPort(bind string) bool {
	address, err := splitAddress(bind)
	return err == nil && mqtt.IsIANAPort(address.port)
}
