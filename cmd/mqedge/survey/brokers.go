package survey

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// Brokers has the probe results for the endpoints of each probed upstream, by [surveyKey].
type Brokers map[string][]Port

// brokerUpstream is an upstream of an imported configuration that leads to brokers.
type brokerUpstream struct {
	name      string
	config    *configs.Upstream
	webSocket bool
	ports     []Port // In the order of the endpoints. Discovered addresses follow.
}

// surveyKey identifies an upstream by its endpoints and how they are reached. The upstream's name would not do: the file is imported again
// after the probes, and the name can change with the listener's protocol.
func surveyKey(u brokerUpstream) string {
	var addresses []string
	for _, e := range u.config.Endpoints {
		addresses = append(addresses, e.Address)
	}
	sources := fmt.Sprintf("%q %+v %q %+v", addresses, u.config.DNS, u.config.Gossip, u.config.Kubernetes)
	return fmt.Sprintf("%s %s %+v %q %t", sources, u.config.SendProxy, u.config.TLS, u.config.SourceAddresses, u.webSocket)
}

// mqttUpstreams returns the upstreams of the MQTT listeners and of the undecided listeners, sorted by name. A listener is undecided if the
// import gave it protocol tcp, but it may carry MQTT. undecided has the first bind address of each.
func mqttUpstreams(c *configs.Config, undecided []string) (upstreams []brokerUpstream) {
	plain, webSocket := make(map[string]bool), make(map[string]bool)
	for _, l := range c.Listeners {
		for name, protocol := range l.Protocols() {
			plain[name] = plain[name] || protocol == "mqtt" || isUndecided(l, undecided)
			webSocket[name] = webSocket[name] || protocol == "mqtt_ws"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		if plain[name] || webSocket[name] {
			upstreams = append(upstreams, brokerUpstream{name: name, config: c.Upstreams[name], webSocket: webSocket[name]})
		}
	}
	return upstreams
}

func isUndecided(l *configs.Listener, undecided []string) bool {
	return l.Protocol == "tcp" && slices.Contains(undecided, l.Bind[0])
}

// AskBrokers probes the endpoints of an import that may be brokers, and prints them and any failures.
func AskBrokers(ctx context.Context, o Options, imported *convert.Result) Brokers {
	return probeUpstreams(ctx, o, mqttUpstreams(&imported.Config, imported.Undecided))
}

func probeUpstreams(ctx context.Context, o Options, upstreams []brokerUpstream) Brokers {
	say := o.Say
	if len(upstreams) == 0 {
		say("no listener may be MQTT, so no endpoint is asked")
		return nil
	}
	say("asking the endpoints of the listeners that may be MQTT, with at most one failing login for each host:")
	var targets []target
	var keys []string  // The surveyKey of each target's upstream.
	var nodes []string // The announced node of each target, or "".
	for _, u := range upstreams {
		if slices.Contains(keys, surveyKey(u)) {
			continue
		}
		addresses := addressesToProbe(ctx, u.config)
		for _, address := range slices.Sorted(maps.Keys(o.Announced[u.name])) {
			if !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
			}
		}
		if len(addresses) == 0 {
			say("  upstream %s is not asked, because no address is known for it", u.name)
			continue
		}
		say("  upstream %s: %s", u.name, admin.Printable(strings.Join(addresses, ", ")))
		for _, address := range addresses {
			targets = append(targets, target{Address: address, Upstream: u.config, WebSocket: u.webSocket, Login: o.Login.orCheckLogin(u.config)})
			nodes = append(nodes, o.Announced[u.name][address])
			keys = append(keys, surveyKey(u))
		}
	}
	found := make(Brokers)
	for i, port := range probeTargets(ctx, targets) {
		port.Node = nodes[i]
		found[keys[i]] = append(found[keys[i]], port)
		if port.Failure != "" {
			say("%s: %s", admin.Printable(port.Address), admin.Printable(port.Failure))
		}
	}
	for _, u := range upstreams {
		if ports := found[surveyKey(u)]; len(ports) > 0 && !leadToBrokers(ports) {
			say("upstream %s is not known to lead to brokers, so it gets nothing that needs a test; "+
				"if it should, repeat this command when they respond", u.name)
		}
	}
	return found
}

// addressesToProbe returns the endpoints of an upstream, and the present addresses of its DNS name. It skips SRV records, and a name with
// its own resolver, for which the system may have other addresses.
func addressesToProbe(ctx context.Context, u *configs.Upstream) (addresses []string) {
	for _, e := range u.Endpoints {
		addresses = append(addresses, e.Address)
	}
	if isPlainName := u.DNS != nil && u.DNS.Type == "a" && u.DNS.Resolver == ""; isPlainName {
		name := net.JoinHostPort(u.DNS.Name, strconv.Itoa(u.DNS.Port))
		addresses = append(addresses, LookUpHosts(ctx, []string{name})[0].Addresses()...)
	}
	return addresses
}

// leadToBrokers reports whether one of the ports is a broker, and none is another server. Ports that did not respond are assumed to be
// brokers too, because they serve the same clients.
func leadToBrokers(ports []Port) bool { return haveBroker(ports) && !haveOther(ports) }

// speakOtherProtocol reports whether one of the ports is another server, and none is a broker.
func speakOtherProtocol(ports []Port) bool { return haveOther(ports) && !haveBroker(ports) }

func haveBroker(ports []Port) bool {
	return slices.ContainsFunc(ports, func(p Port) bool { return p.IsBroker })
}

func haveOther(ports []Port) bool {
	return slices.ContainsFunc(ports, func(p Port) bool { return p.IsOther })
}

// Confirm returns the first address of each undecided listener whose upstreams have all turned out to be brokers.
func (s Brokers) Confirm(imported *convert.Result) (addresses []string) {
	isUnconfirmed := func(name string) bool {
		return !leadToBrokers(s[surveyKey(brokerUpstream{config: imported.Config.Upstreams[name]})])
	}
	for _, l := range imported.Config.Listeners {
		if isUndecided(l, imported.Undecided) && !slices.ContainsFunc(l.Upstreams(), isUnconfirmed) {
			addresses = append(addresses, l.Bind[0])
		}
	}
	return addresses
}

// Refute returns the first address of each listener that was imported as mqtt or mqtt_ws, but has an upstream that speaks another protocol.
func (s Brokers) Refute(imported *convert.Result) (addresses []string) {
	refuted := make(map[string]bool)
	for _, u := range mqttUpstreams(&imported.Config, nil) {
		refuted[u.name] = speakOtherProtocol(s[surveyKey(u)])
	}
	for _, l := range imported.Config.Listeners {
		if slices.ContainsFunc(l.Upstreams(), func(name string) bool { return refuted[name] }) {
			addresses = append(addresses, l.Bind[0])
		}
	}
	return addresses
}

// upstreamsOf returns the upstreams of a configuration that were found to lead to brokers.
func (s Brokers) upstreamsOf(c *configs.Config) (found []brokerUpstream) {
	for _, u := range mqttUpstreams(c, nil) {
		if u.ports = slices.Clone(s[surveyKey(u)]); leadToBrokers(u.ports) {
			found = append(found, u)
		}
	}
	return found
}
