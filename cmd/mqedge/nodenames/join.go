package nodenames

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// node is a set of ports that are believed to belong to one EMQX node. At first each port is a node of its own, and [join] merges them.
type node struct {
	ports          []*port
	configuredName string // Its name in the configuration.
	reportedName   string // Its name according to EMQX.
	group          int    // Which --node-ports group (such as 1883+8883) has its ports, from 1; 0 for none.
	name           string // The name that [topology.nameNodes] chooses.
}

// join makes one node of the ports. If some are known to be different nodes, it joins none, because the rest could belong to either.
func join(ports []*port) (joined bool) {
	merged := &node{}
	for _, p := range ports {
		n := p.node
		if differ(merged.configuredName, n.configuredName) || differ(merged.reportedName, n.reportedName) || differ(merged.group, n.group) {
			return false
		}
		merged.configuredName = cmp.Or(merged.configuredName, n.configuredName)
		merged.reportedName = cmp.Or(merged.reportedName, n.reportedName)
		merged.group = cmp.Or(merged.group, n.group)
		if !slices.Contains(merged.ports, p) {
			merged.ports = append(merged.ports, n.ports...)
		}
	}
	for _, p := range merged.ports {
		p.node = merged
	}
	return true
}

// differ reports whether both values are known, and not equal.
func differ[T comparable](a, b T) bool {
	var unknown T
	return a != unknown && b != unknown && a != b
}

// joinEach makes one node of each entry's ports. It skips the key "", which stands for an unknown name.
func joinEach(sets map[string][]*port) {
	for _, key := range slices.Sorted(maps.Keys(sets)) {
		if key != "" {
			join(sets[key])
		}
	}
}

// joinByName joins the ports for which EMQX or the configuration has the same name.
func (t *topology) joinByName() {
	reported, written := make(map[string][]*port), make(map[string][]*port)
	for _, p := range t.ports {
		reported[p.node.reportedName] = append(reported[p.node.reportedName], p)
		written[p.node.configuredName] = append(written[p.node.configuredName], p)
	}
	joinEach(reported)
	joinEach(written)
}

// joinGroups makes one node, on each host, of each group of port numbers from the operator. It returns the groups whose ports are known to
// be different nodes on some host.
func (t *topology) joinGroups(groups [][]int) (overruled [][]int) {
	for i, group := range groups {
		isOutside := func(p *port) bool { return p.role == hookServer || !slices.Contains(group, p.number) }
		joinedEverywhere := true
		for _, h := range t.hosts {
			ports := slices.DeleteFunc(slices.Clone(h.ports), isOutside)
			if !join(ports) {
				joinedEverywhere = false
				continue
			}
			for _, p := range ports {
				p.role, p.node.group = broker, i+1
			}
		}
		if !joinedEverywhere {
			overruled = append(overruled, group)
		}
	}
	return overruled
}

// joinParallelUpstreams handles the usual layout of one upstream per protocol. If the upstream mqtt has a:1883 and b:1883, and ws has
// a:8083 and b:8083, then the two ports of each host are one node.
//
// Only upstreams with several hosts and one port per host count. Two such upstreams need either the same hosts, or the same endpoint name
// on the host in question.
func (t *topology) joinParallelUpstreams() {
	sameHosts, sameServer := make(map[string][]*port), make(map[string][]*port)
	for _, u := range t.upstreams {
		hosts := u.distinctHosts()
		if hasOnePortPerHost := len(hosts) == len(u.ports); !hasOnePortPerHost || len(hosts) < 2 {
			continue
		}
		for i, p := range u.ports {
			if p.role == hookServer || p.role == otherService {
				continue
			}
			key := fmt.Sprint(p.host.index, hosts)
			sameHosts[key] = append(sameHosts[key], p)
			if server := u.config.Endpoints[i].Name; server != "" {
				key = fmt.Sprint(p.host.index, " ", server)
				sameServer[key] = append(sameServer[key], p)
			}
		}
	}
	joinEach(sameHosts)
	joinEach(sameServer)
}

// distinctHosts returns the sorted indices of the upstream's hosts.
func (u *upstream) distinctHosts() (hosts []int) {
	for _, p := range u.ports {
		hosts = append(hosts, p.host.index)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
