package docker

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/emqxenv"
)

// emqxPorts returns the TCP ports that EMQX listens on, according to its environment.
func (d details) emqxPorts() []Port {
	env := d.environment()
	ports := portsOf5(env)
	if d.isEMQX4(env) {
		ports = portsOf4(env)
	}
	return append(ports, d.clusterPorts(env)...)
}

// portsOf5 returns the ports of the listeners of EMQX 5 and later.
func portsOf5(env emqxenv.Env) []Port {
	var out []Port
	add := func(variable string, defaultPort int) {
		l := env.Listener(variable, defaultPort)
		if l.Off || l.Port == 0 {
			return
		}
		p := portAt(l.IP, l.Port, variable+"__BIND")
		p.Default = l.From == ""
		out = append(out, p)
	}
	for _, kind := range []struct {
		section string
		port    int
	}{{"TCP", defaultMQTTPort}, {"SSL", 8883}, {"WS", 8083}, {"WSS", 8084}} {
		section := "EMQX_LISTENERS__" + kind.section
		if env["EMQX_LISTENERS"] != "" || env[section] != "" {
			continue // a value for several listeners, which is not parsed here
		}
		for _, name := range env.ListenerNames(section) {
			defaultPort := 0
			if name == "DEFAULT" {
				defaultPort = kind.port
			}
			add(section+"__"+name, defaultPort)
		}
	}
	add("EMQX_DASHBOARD__LISTENERS__HTTP", defaultDashboardPort)
	return out
}

// defaultsOf4 are the default listeners of EMQX 4.
var defaultsOf4 = map[string]string{
	"EMQX_LISTENER__TCP__EXTERNAL": "1883", "EMQX_LISTENER__TCP__INTERNAL": "127.0.0.1:11883",
	"EMQX_LISTENER__SSL__EXTERNAL": "8883", "EMQX_LISTENER__WS__EXTERNAL": "8083", "EMQX_LISTENER__WSS__EXTERNAL": "8084",
	"EMQX_MANAGEMENT__LISTENER__HTTP": "8081", "EMQX_DASHBOARD__LISTENER__HTTP": "18083",
}

func portsOf4(env emqxenv.Env) []Port {
	binds := maps.Clone(defaultsOf4)
	for name, value := range env {
		listener := strings.HasPrefix(name, "EMQX_LISTENER__") && strings.Count(name, "__") == 2
		if value != "" && (listener || binds[name] != "") {
			binds[name] = value
		}
	}
	var out []Port
	for _, name := range slices.Sorted(maps.Keys(binds)) {
		l := env.ListenerV4(name, binds[name])
		if l.Port == 0 {
			continue
		}
		p := portAt(l.IP, l.Port, name)
		p.Default = env[name] == ""
		out = append(out, p)
	}
	return out
}

// clusterPorts returns the two ports at which other nodes connect.
func (d details) clusterPorts(env emqxenv.Env) []Port {
	const name, discovery = emqxenv.NodeNameVariable, emqxenv.RPCDiscoveryVariable
	everywhere, number := netip.Addr{}, emqxenv.NodeNumber(d.nodeName())
	cluster := portAt(everywhere, emqxenv.ClusterPort+number, name)
	cluster.Default = env[name] == "" && env["EMQX_NODE__NAME"] == "" && env["EMQX_NAME"] == ""
	if env.RPCDiscovery() == "stateless" {
		rpc := portAt(everywhere, emqxenv.RPCPort+number, name)
		rpc.Default = cluster.Default
		return []Port{cluster, rpc}
	}
	rpc := portAt(everywhere, env.ManualRPCPort(), discovery)
	rpc.Default = env[discovery] == ""
	return []Port{cluster, rpc}
}
