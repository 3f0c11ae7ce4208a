package doctor

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/portset"
)

const (
	rangeKey    = "net.ipv4.ip_local_port_range"
	reservedKey = "net.ipv4.ip_local_reserved_ports"
)

// wideRange is recommended if there are too few source ports. It leaves the ports below to servers.
func wideRange() portset.Range { return portset.Range{Low: 10240, High: 65535} }

// usablePorts returns how many ports the kernel can use for connections from one address to one endpoint.
func (h *Host) usablePorts(r portset.Range) int {
	return r.Free(portset.Parse(h.Sysctls[reservedKey]))
}

// sourceCount returns the number of source addresses for connections to e.
func (u upstream) sourceCount(e endpoint, h *Host) int {
	list := u.config.SourceAddresses
	to := e.addresses(h)
	if len(list) == 0 {
		return 1
	}
	n := 0
	for _, text := range list {
		a, err := netip.ParseAddr(text)
		if err == nil && (len(to) == 0 || a.Is4() == to[0].Is4()) {
			n++
		}
	}
	return n
}

// sourcePortRanges returns the current range of source ports and the recommended one, which may be the same.
func sourcePortRanges(s subject) (current, recommended portset.Range, ok bool) {
	current, ok = portset.ParseRange(s.host.Sysctls[rangeKey])
	recommended = current
	for _, u := range s.needs.upstreams {
		if !u.capacity(s.host, current).enough && wideRange().Size() > current.Size() {
			recommended = wideRange()
		}
	}
	return current, recommended, ok
}

// sourcePorts checks whether each upstream has enough source ports.
func sourcePorts(s subject) []Finding {
	current, recommended, ok := sourcePortRanges(s)
	if !ok {
		return nil
	}
	var out []Finding
	for _, u := range s.needs.upstreams {
		if len(u.endpoints) == 0 || len(u.protocols) == 0 {
			continue
		}
		capacity := u.capacity(s.host, current)
		each := u.sourceCount(u.endpoints[0], s.host) * s.host.usablePorts(current)
		if capacity.enough {
			if u.maxConnections == 0 {
				out = append(out, Finding{Severity: Note, What: fmt.Sprintf("upstream %s: the source ports allow at most %s connections%s, %s to each endpoint",
					u.name, numtext.Grouped(capacity.connections), capacity.whileClause(), numtext.Grouped(each))})
			}
		} else {
			out = append(out, u.shortageFinding(s.host, current, recommended))
		}
		if f, found := slowPortSearch(u, s.host, current); found && capacity.enough {
			out = append(out, f)
		}
		if f, found := timeWaitFinding(u, s.host, capacity); found {
			out = append(out, f)
		}
	}
	return out
}

func (u upstream) shortageFinding(h *Host, current, recommended portset.Range) Finding {
	capacity := u.capacity(h, current)
	f := Finding{
		Severity: Warning,
		What:     fmt.Sprintf("upstream %s can run out of source ports", u.name),
		Why: fmt.Sprintf("Each connection to an endpoint needs a source port, and each source address has %s of them (%s, %s). ",
			numtext.Grouped(h.usablePorts(current)), rangeKey, current),
	}
	if u.maxConnections > capacity.connections {
		f.Why += fmt.Sprintf("That is enough for %s connections%s, but the configuration allows %s. ",
			numtext.Grouped(capacity.connections), capacity.whileClause(), numtext.Grouped(u.maxConnections))
	}
	for _, e := range u.endpoints {
		if each := u.sourceCount(e, h) * h.usablePorts(current); e.maxConnections > each {
			f.Details = append(f.Details, fmt.Sprintf("%s: %s has max_connections %s, but source ports for only %s", e.key, e.address, numtext.Grouped(e.maxConnections), numtext.Grouped(each)))
		}
	}
	list := "List"
	if recommended != current {
		f.Sysctls = []Setting{{rangeKey, fmt.Sprintf("%d %d", recommended.Low, recommended.High)}}
		wider := u.capacity(h, recommended)
		if wider.enough {
			return f
		}
		f.Why += fmt.Sprintf("A wider range is enough for %s connections; for more, ", numtext.Grouped(wider.connections))
		list = "list" // It continues that sentence.
	}
	f.Why += list + fmt.Sprintf(" more addresses of this host in upstreams.%s.source_addresses, or give EMQX a second listener on another port, and set the same node on both endpoints.", u.name)
	return f
}

// slowPortSearch warns if the configuration admits connections for more than half of the source ports. Linux tries all even ports first,
// so connect becomes slow once those are taken. From Linux 6.8 on, mqedge avoids that search by setting IP_LOCAL_PORT_RANGE.
func slowPortSearch(u upstream, h *Host, r portset.Range) (Finding, bool) {
	major, minor, ok := parseRelease(h.Release)
	if !ok || major > 6 || major == 6 && minor >= 8 {
		return Finding{}, false
	}
	capacity := u.capacity(h, r)
	exceeds := func(e endpoint) bool { return e.maxConnections > u.sourceCount(e, h)*h.usablePorts(r)/2 }
	if u.maxConnections <= capacity.connections/2 && !slices.ContainsFunc(u.endpoints, exceeds) {
		return Finding{}, false
	}
	return Finding{
		Severity: Warning, What: fmt.Sprintf("upstream %s: with Linux %s, connecting is slow once half of the source ports are in use", u.name, h.Release),
		Why: fmt.Sprintf("Kernels before 6.8 try all even ports before an odd one. Beyond %s connections to an endpoint, each new connection blocks an event loop for over a millisecond. "+
			"Use a newer kernel, or provide twice as many ports as connections%s, for example with upstreams.%s.source_addresses.",
			numtext.Grouped(u.sourceCount(u.endpoints[0], h)*h.usablePorts(r)/2), capacity.whileClause(), u.name),
	}, true
}

// timeWaitSeconds is how long a closed connection occupies its port.
const timeWaitSeconds = 60

// timeWaitFinding warns if connections in TIME_WAIT may occupy more than half of the source ports.
func timeWaitFinding(u upstream, h *Host, capacity portCapacity) (Finding, bool) {
	reuse, ok := h.sysctlInt("net.ipv4.tcp_tw_reuse")
	loopbackOnly := reuse == 2
	hasNonLoopback := slices.ContainsFunc(u.endpoints, func(e endpoint) bool {
		return slices.ContainsFunc(e.addresses(h), func(a netip.Addr) bool { return !a.IsLoopback() })
	})
	kernelReusesPorts := reuse == 1 || loopbackOnly && !hasNonLoopback
	if !ok || kernelReusesPorts || capacity.connections == 0 {
		return Finding{}, false
	}
	occupied := h.TimeWait
	why := fmt.Sprintf("Closed connections currently occupy %s ports", numtext.Grouped(occupied))
	if n := u.rate * timeWaitSeconds; n > occupied {
		occupied, why = n, fmt.Sprintf("At %s new connections per second, closed connections may occupy %s ports",
			numtext.Grouped(u.rate), numtext.Grouped(n))
	}
	if occupied <= capacity.connections/2 {
		return Finding{}, false
	}
	return Finding{
		Severity: Warning, What: fmt.Sprintf("upstream %s: closed connections may use up the source ports", u.name),
		Why: fmt.Sprintf("A closed connection keeps its source port for a minute (TIME_WAIT). %s, out of %s%s. With tcp_tw_reuse, the kernel reuses such ports after a second.",
			why, numtext.Grouped(capacity.connections), capacity.whileClause()),
		Sysctls: []Setting{{"net.ipv4.tcp_tw_reuse", "1"}},
	}, true
}
