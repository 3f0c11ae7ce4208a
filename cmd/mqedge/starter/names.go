package starter

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var digits = regexp.MustCompile(`\d+`)

// NodeNames returns the name by which commands know each node. They are node1, node2 and so on, unless the hosts have other numbers in their own
// names. For example, calling the host emqx-2 node1 would mislead an operator into restarting emqx-1 after draining node1.
func (s Setup) NodeNames() (names []string) {
	for i, node := range s.Nodes {
		number := strconv.Itoa(i + 1)
		if hasOtherNumber(hostOf(node), number) {
			return namesOfHosts(s.Nodes)
		}
		names = append(names, "node"+number)
	}
	return names
}

func hasOtherNumber(host, number string) bool {
	isOther := func(found string) bool { return strings.TrimLeft(found, "0") != number }
	return !isIP(host) && slices.ContainsFunc(digits.FindAllString(host, -1), isOther)
}

// namesOfHosts returns the shortest form of the addresses that tells them apart.
func namesOfHosts(addresses []string) []string {
	names := make([]string, len(addresses))
	for form := range HostNames(addresses[0]) {
		distinct := make(map[string]bool)
		for i, address := range addresses {
			names[i] = HostNames(address)[form]
			distinct[names[i]] = true
		}
		if len(distinct) == len(names) {
			break
		}
	}
	return names
}

// HostNames returns the names that a node can get from its address, from the shortest to the most specific.
func HostNames(address string) (names []string) {
	for _, name := range []string{shortHost(address), hostOf(address), hostOf(address) + "-" + portOf(address)} {
		names = append(names, strings.ReplaceAll(name, ":", "_")) // A name must not have the colons of IPv6.
	}
	return names
}

// shortHost returns the host of an address without its domain.
func shortHost(address string) string {
	host := hostOf(address)
	if !isIP(host) {
		host, _, _ = strings.Cut(host, ".")
	}
	return host
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
