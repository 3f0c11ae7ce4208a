package hookgate

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/hostaddr"
)

// surroundings is what a matcher needs to know besides the reports.
type surroundings struct {
	resolved   map[string][]string     // The addresses of host names.
	own        []netip.Addr            // The addresses of this host.
	announcers map[string][]netip.Addr // See [Config].
	onlyByHost map[subject]bool        // See [Gate.isKnownOnlyByHost].
}

func (g *Gate) surroundings() surroundings {
	s := surroundings{resolved: g.resolved, own: g.ownAddresses(), onlyByHost: make(map[subject]bool)}
	for _, r := range g.reports {
		s.onlyByHost[r.subject] = g.isKnownOnlyByHost(r)
		if r.Host.IsValid() && s.announcers == nil && g.config.Announcers != nil {
			s.announcers = g.config.Announcers()
		}
	}
	return s
}

func (g *Gate) ownAddresses() (own []netip.Addr) {
	for _, network := range g.networks {
		own = append(own, network.Addr())
	}
	if member := g.member(); member.IsValid() { // Behind NAT, no interface has this address.
		own = append(own, member.Addr())
	}
	return own
}

// aliases returns a host with its addresses.
func (s surroundings) aliases(host string) []string {
	return append([]string{host}, s.resolved[host]...)
}

func (s surroundings) isOwn(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || hostaddr.IsOwn(ip, s.own)
}

// hostID is an address or a name of another host, or thisHost.
type hostID string

// thisHost stands for all addresses of the host on which this process runs.
const thisHost hostID = "this host"

func (s surroundings) hostID(host string) hostID {
	if s.isOwn(host) {
		return thisHost
	}
	return hostID(host)
}

func (s surroundings) hostIDs(hosts []string) []hostID {
	var ids []hostID
	for _, host := range hosts {
		ids = append(ids, s.hostID(host))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// callingHost returns the host that a node's calls come from.
func (s surroundings) callingHost(r report) hostID {
	return s.hostID(cmp.Or(r.Host, r.Source).String())
}

// hostsOfNode returns the hosts on which a node may run.
func (s surroundings) hostsOfNode(r report) []hostID {
	hosts := []hostID{s.callingHost(r)}
	if !isLoopbackName(r.Node) {
		hosts = append(hosts, s.hostIDs(s.aliases(r.hostInName()))...)
	}
	return hosts
}

// hostsOfEndpoint returns the host of an endpoint's address, and those of the members that announce it.
func (s surroundings) hostsOfEndpoint(address string) []hostID {
	hosts := s.aliases(hostOf(address))
	for _, member := range s.announcers[address] {
		hosts = append(hosts, member.String())
	}
	return s.hostIDs(hosts)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return canonical(cmp.Or(host, address))
}

// canonical returns the one spelling of a host name or an IP address.
func canonical(host string) string {
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.Unmap().String()
	}
	return strings.TrimSuffix(strings.ToLower(host), ".")
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
