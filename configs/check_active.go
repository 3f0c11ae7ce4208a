package configs

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// dashboardPort is the default port of EMQX's HTTP API.
const dashboardPort = 18083

// checkActive validates the section health.active of an upstream.
func (c *checker) checkActive(upstream, path string) {
	u := c.cfg.Upstreams[upstream]
	a, path := u.Health.Active, path+".health.active"
	if a.Type == "none" || c.failed(path+".type") {
		return
	}
	if a.Timeout > a.Interval && !c.failed(path+".timeout") && !c.failed(path+".interval") {
		c.warnf(path+".timeout", "%s is longer than the interval (%s), so a check that times out delays the next one: write %s or less",
			formatDuration(a.Timeout), formatDuration(a.Interval), formatDuration(a.Interval))
	}
	if a.Path != "" && a.Type != "http" && a.Type != "emqx" {
		c.warnf(path+".path", "has no effect with type %s: remove it", a.Type)
	}
	switch {
	case strings.ContainsFunc(a.Authorization, unicode.IsControl):
		c.errorf(path+".authorization", "contains a control character: write the value of the header on one line")
	case a.Authorization != "" && a.Type != "http" && a.Type != "emqx":
		c.warnf(path+".authorization", "has no effect with type %s: remove it", a.Type)
	}
	if a.Type != "mqtt" {
		for key, value := range map[string]string{"username": a.Username, "password": a.Password} {
			if value != "" {
				c.warnf(path+"."+key, "has no effect with type %s: remove it", a.Type)
			}
		}
	}
	if !c.failed(path + ".port") {
		c.checkActivePort(upstream, path)
		c.checkSharedPort(u, path)
	}
}

// checkOnDown warns if `on_down: close` has no effect, because the upstream gets gRPC calls or has no active health check.
func (c *checker) checkOnDown(upstream, path string) {
	h, at := c.cfg.Upstreams[upstream].Health, path+".health.on_down"
	if h.OnDown != "close" || c.failed(at) || c.failed(path+".health.active.type") {
		return
	}
	grpc := c.listenersUsing(upstream, "grpc")
	switch {
	case len(grpc) > 0:
		c.warnf(at, "has no effect on gRPC, because each call is sent to a healthy endpoint anyway: remove it")
	case h.Active.Type == "none":
		c.warnf(at, "has no effect without an active health check: set health.active.type, for example to mqtt")
	}
}

// checkDelivery rejects health.delivery for an upstream that gets only HTTP or gRPC, because the delivery check publishes MQTT messages.
func (c *checker) checkDelivery(upstream, path string) {
	others := c.listenersUsing(upstream, "http", "grpc")
	getsNoMQTT := len(others) > 0 && len(others) == len(c.listenersOf[upstream])
	if c.cfg.Upstreams[upstream].Health.Delivery != nil && getsNoMQTT {
		c.errorf(path+".health.delivery", "needs endpoints that speak MQTT, but listeners.%s sends them %s: move it to the upstream of the MQTT ports",
			others[0], c.protocols[others[0]][upstream])
	}
}

// checkTopicPrefix returns an error unless a client can publish to topics that begin with text. For example, mqedge/delivery and
// $SYS/mqedge are valid, but a/+ and $share/a are not.
func checkTopicPrefix(text string) error {
	reserved := strings.HasPrefix(text, "$") && !strings.HasPrefix(text, "$SYS/") // Such as $share and $delayed.
	if text == "" || strings.ContainsAny(text, "+#") || reserved || strings.HasSuffix(text, "/") {
		return fmt.Errorf("%s cannot begin a topic: write one such as mqedge/delivery or $SYS/mqedge, without wildcards or a final /", quote(text))
	}
	return checkPrintable(text, 256)
}

// checkActivePort warns if the health check uses a protocol that the endpoints' port does not speak, such as an MQTT check of a WebSocket
// port. Every endpoint would then be reported as down. There is no warning if the check has a separate port.
func (c *checker) checkActivePort(upstream, path string) {
	u := c.cfg.Upstreams[upstream]
	a := u.Health.Active
	if a.Port != 0 || len(u.Endpoints) > 0 && !slices.ContainsFunc(u.Endpoints, func(e Endpoint) bool { return e.CheckPort == 0 }) {
		return
	}
	switch a.Type {
	case "mqtt":
		if names := c.listenersUsing(upstream, "mqtt_ws"); len(names) > 0 {
			c.warnf(path+".type", "the endpoints of listeners.%s expect WebSocket, so a plain MQTT check fails: "+
				"set health.active.port to the port of EMQX's MQTT listener, or use type tcp", names[0])
		}
		if names := c.listenersUsing(upstream, "http"); len(names) > 0 {
			c.warnf(path+".type", "the endpoints of listeners.%s expect HTTP, so an MQTT check fails: use type http or tcp", names[0])
		}
	case "http":
		if names := c.listenersUsing(upstream, "mqtt", "mqtt_ws", "grpc"); len(names) > 0 {
			c.warnf(path+".type", "the endpoints of listeners.%s do not serve plain HTTP requests: "+
				"set health.active.port (%d for EMQX's dashboard), or use type emqx",
				names[0], dashboardPort)
		}
	}
}

// checkSharedPort warns if the health checks of two endpoints go to the same host and port, so that they cannot tell the endpoints apart.
// For example, with type emqx, both 10.0.0.1:1883 and 10.0.0.1:1884 are checked at 10.0.0.1:18083.
func (c *checker) checkSharedPort(u *Upstream, path string) {
	a := u.Health.Active
	common := a.Port
	if common == 0 && a.Type == "emqx" {
		common = dashboardPort
	}
	first := map[string]string{}
	for _, endpoint := range u.Endpoints {
		address, err := splitAddress(endpoint.Address)
		port := cmp.Or(endpoint.CheckPort, common)
		if err != nil || port == 0 {
			continue
		}
		checked := fmt.Sprint(address.host, " ", port)
		if other, seen := first[checked]; seen {
			c.warnf(path+".type", "the same port %d on the same host is checked for both %s and %s: "+
				"give each endpoint its own check_port, or use type tcp or mqtt without health.active.port",
				port, other, endpoint.Address)
			return
		}
		first[checked] = endpoint.Address
	}
}

// checkPath returns an error unless text is a valid path for an HTTP request.
func checkPath(text string) error {
	if !strings.HasPrefix(text, "/") {
		return fmt.Errorf("%s does not begin with /: write a path such as /status", quote(text))
	}
	if _, err := url.ParseRequestURI(text); err != nil || strings.ContainsAny(text, " #") {
		return fmt.Errorf("%s is not a valid URL path: write a space as %%20, # as %%23 and %% as %%25", quote(text))
	}
	return nil
}
