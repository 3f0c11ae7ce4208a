package nodenames

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// node is a set of ports. At first each port is a node of its own.
type node struct {
	ports    []*port
	written  string // Its name in the configuration.
	reported string // Its name according to EMQX.
	group    int    // The position of the operator's group, from 1.
	name     string // The result.
}

// join makes one node of the ports. If some are known to be different nodes, it joins none, because the rest could belong to either.
func join(ports []*port) (joined bool) {
	all := &node{}
	for _, p := range ports {
		n := p.node
		if differ(all.written, n.written) || differ(all.reported, n.reported) || differ(all.group, n.group) {
			return false
		}
		all.written, all.reported, all.group = cmp.Or(all.written, n.written), cmp.Or(all.reported, n.reported), cmp.Or(all.group, n.group)
		if !slices.Contains(all.ports, p) {
			all.ports = append(all.ports, n.ports...)
		}
	}
	for _, p := range all.ports {
		p.node = all
	}
	return true
}

// differ reports whether both values are known, and not equal.
func differ[T comparable](a, b T) bool {
	var unknown T
	return a != unknown && b != unknown && a != b
}

// joinEach joins the ports of each key but "".
func joinEach(sets map[string][]*port) {
	for _, key := range slices.Sorted(maps.Keys(sets)) {
		if key != "" {
			join(sets[key])
		}
	}
}

// joinByName joins the ports for which EMQX or the configuration has the same name.
func (s *site) joinByName() {
	reported, written := make(map[string][]*port), make(map[string][]*port)
	for _, p := range s.ports {
		reported[p.node.reported] = append(reported[p.node.reported], p)
		written[p.node.written] = append(written[p.node.written], p)
	}
	joinEach(reported)
	joinEach(written)
}

// joinGroups joins the ports of each group on each host, and returns the groups for which that fails somewhere.
func (s *site) joinGroups(groups [][]int) (overruled [][]int) {
	for i, group := range groups {
		isOutside := func(p *port) bool { return p.role == hookServer || !slices.Contains(group, p.number) }
		holds := true
		for _, h := range s.hosts {
			ports := slices.DeleteFunc(slices.Clone(h.ports), isOutside)
			if !join(ports) {
				holds = false
				continue
			}
			for _, p := range ports {
				p.role, p.node.group = broker, i+1
			}
		}
		if !holds {
			overruled = append(overruled, group)
		}
	}
	return overruled
}

// joinParallelUpstreams joins ports of upstreams that list two or more hosts, each once. Their ports on a host are one node if the
// upstreams have the same hosts, or if the endpoints have the same name.
func (s *site) joinParallelUpstreams() {
	sameHosts, sameServer := make(map[string][]*port), make(map[string][]*port)
	for _, u := range s.upstreams {
		hosts := u.distinctHosts()
		if hasOnePortPerHost := len(hosts) == len(u.ports); !hasOnePortPerHost || len(hosts) < 2 {
			continue
		}
		for i, p := range u.ports {
			if p.role < likelyBroker {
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
