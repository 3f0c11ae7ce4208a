package configs

import "strings"

func (c *checker) checkWebSocket(l *Listener, path string) {
	w := l.WebSocket
	switch l.Protocol {
	case "mqtt_ws", "http", "auto":
	case "grpc":
		if w.HealthPath != "" {
			c.warnf(path+".health_path", "has no effect with protocol grpc: remove it")
		}
		return
	default:
		if len(w.TrustForwarded) > 0 || w.HealthPath != "" {
			c.warnf(path, "has no effect with protocol %s: remove it", l.Protocol)
		}
		return
	}
	if strings.Contains(w.HealthPath, "?") {
		c.errorf(path+".health_path", "paths are matched without the query string: remove the ? and what follows it")
	}
}
