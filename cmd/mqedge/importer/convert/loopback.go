package convert

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/localhost"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// nginx and HAProxy connect to a broker on their own host from 127.0.0.1, which EMQX's default ACL lets use every topic. mqedge connects a
// remote client from 127.0.0.2 instead; see dial.Origin. The operator has to know, because a back end may rely on the old address.

// loopbackReminder returns the line about the upstreams whose brokers now see 127.0.0.2.
func loopbackReminder(upstreams []string) string {
	return "Loopback: MQTT clients of other hosts now reach the brokers of " + strings.Join(upstreams, ", ") + " from 127.0.0.2, because " +
		"EMQX's default ACL lets 127.0.0.1 use every topic. If access_rules or a firewall admit only 127.0.0.1, add the new address. " +
		"If a back end subscribes to # or $SYS/#, give it an ACL rule, unless it connects to a loopback address."
}

// findLoopbackBrokers returns the names of the upstreams whose brokers see remote clients at 127.0.0.2, in ascending order.
//
// mqedge recognises the broker behind a tcp listener mainly by the ports. If only the upstream's name shows that it is a broker, the
// upstream gets source_addresses.
func (d *Draft) findLoopbackBrokers() []string {
	found, served := map[string]bool{}, d.Config.Served()
	for _, listener := range slices.Sorted(maps.Keys(d.Config.Listeners)) {
		l := d.Config.Listeners[listener]
		for name, protocol := range l.Protocols() {
			u := d.Config.Upstreams[name]
			keepsItsSource := u == nil || u.SendProxy != "off" || u.SourceAddresses != nil
			if keepsItsSource || protocol == "grpc" || !mayServeRemoteClients(l) {
				continue
			}
			ports := loopbackPorts(u)
			isKnownMQTT := protocol == "mqtt" || protocol == "mqtt_ws" || d.Config.PassesMQTT(l, name, served)
			switch {
			case len(ports) == 0:
			case isKnownMQTT, slices.ContainsFunc(ports, mqtt.IsBrokerPort):
				found[name] = true
			case protocol == "tcp" && len(ports) == len(u.Endpoints) && isNamedAsBroker(name, u):
				u.SourceAddresses, found[name] = []string{localhost.ForRemote().String()}, true
				d.Comments["upstreams."+name+".source_addresses"] = "so that the brokers do not take all clients, even local ones, for 127.0.0.1"
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// mayServeRemoteClients is false if only this host can connect to a listener, and no proxy in front can say whose connection it passes on.
func mayServeRemoteClients(l *configs.Listener) bool {
	isOpenToOtherHosts := func(bind string) bool {
		address, err := netip.ParseAddrPort(bind)
		return err != nil || !address.Addr().IsLoopback()
	}
	readsHeaders := l.Protocol != "mqtt" && l.Protocol != "tcp"
	return readsHeaders || l.ProxyProtocol != nil || slices.ContainsFunc(l.Bind, isOpenToOtherHosts)
}

// loopbackPorts returns the port of each endpoint that the kernel would connect to from 127.0.0.1.
func loopbackPorts(u *configs.Upstream) (ports []uint16) {
	for _, e := range u.Endpoints {
		host, text, _ := net.SplitHostPort(e.Address)
		ip := net.ParseIP(host).To4()
		if port, ok := Number(text); ok && (strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()) {
			ports = append(ports, uint16(port))
		}
	}
	return ports
}

// isNamedAsBroker reports whether an upstream has a broker's name, and neither that name nor a port suggests another service.
func isNamedAsBroker(name string, u *configs.Upstream) bool {
	isUnsuitable := func(e configs.Endpoint) bool { // From a source address, 0.0.0.0 would lead to that address.
		host, text, _ := net.SplitHostPort(e.Address)
		port, _ := Number(text)
		return isOtherServicePort(port) || net.ParseIP(host).IsUnspecified()
	}
	return isBrokerName(name) && !isDashboardName(name) && !NamesGRPC(name) && !slices.ContainsFunc(u.Endpoints, isUnsuitable)
}
