package admin

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/proxy"
)

// ConnectionFilter selects connections. An empty field matches all of them.
type ConnectionFilter struct {
	ClientID       string
	ClientIDPrefix string // what the client id begins with
	Username       string
	Network        netip.Prefix // contains the client's address
	Identity       string       // in the client's certificate
	Listener       string
	Upstream       string
	Endpoint       string
	Protocol       string
	TLSVersion     string // such as 1.2, or none or unknown
	TLSCipher      string // a part of its name
	Version        string // The MQTT version.
	Limit          int    // The maximum length of the list. In a client, 0 leaves it to the server.

	// Unidentified selects connections that may carry MQTT, but whose CONNECT packet was not read. Only the server sets it.
	Unidentified bool
}

// NeedsConnect reports whether the filter compares something that is only known from a client's CONNECT packet.
func (f ConnectionFilter) NeedsConnect() bool {
	return f.ClientID != "" || f.ClientIDPrefix != "" || f.Username != "" || f.Version != ""
}

// Matches applies the filter to a listed connection. It ignores the listener, the upstream and the endpoint, which all versions of the server
// compare themselves.
func (f ConnectionFilter) Matches(c proxy.Connection) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	return is(f.ClientID, c.ClientID) && strings.HasPrefix(c.ClientID, f.ClientIDPrefix) && is(f.Username, c.Username) &&
		(!f.Network.IsValid() || f.Network.Contains(c.Client.Addr().Unmap().WithZone(""))) &&
		is(f.Identity, c.CommonName) && is(f.Protocol, c.Protocol) && is(f.Version, c.Version) &&
		is(f.TLSVersion, cmp.Or(c.TLSVersion, "none")) && strings.Contains(c.TLSCipher, strings.ToUpper(f.TLSCipher))
}

// isReleased reports whether a server that does not confirm its filters may still know all of this one.
func (f ConnectionFilter) isReleased() bool {
	return f.Username == "" && !f.Network.IsValid() && f.Identity == "" && f.TLSVersion != "none"
}

// canJudge reports whether listed connections have the fields that the filter compares. The oldest servers list neither the protocol nor TLS.
func (f ConnectionFilter) canJudge(list []proxy.Connection) bool {
	return len(list) == 0 || f.Identity+f.Protocol+f.TLSVersion+f.TLSCipher == "" ||
		slices.ContainsFunc(list, func(c proxy.Connection) bool { return c.Protocol != "" })
}

// unidentified returns the filter that counts the connections about which f cannot decide.
func (f ConnectionFilter) unidentified() ConnectionFilter {
	f.ClientID, f.ClientIDPrefix, f.Username, f.Version = "", "", "", ""
	f.Unidentified, f.Limit = true, 0
	return f
}

// parameters returns the text fields by the names of their query parameters.
func (f *ConnectionFilter) parameters() map[string]*string {
	return map[string]*string{
		"client_id": &f.ClientID, "client_id_prefix": &f.ClientIDPrefix, "username": &f.Username, "identity": &f.Identity,
		"listener": &f.Listener, "upstream": &f.Upstream, "endpoint": &f.Endpoint,
		"protocol": &f.Protocol, "tls_version": &f.TLSVersion, "tls_cipher": &f.TLSCipher, "mqtt_version": &f.Version,
	}
}

// query returns the parameters that are set, without the limit.
func (f ConnectionFilter) query() url.Values {
	q := make(url.Values)
	for name, value := range f.parameters() {
		if *value != "" {
			q.Set(name, *value)
		}
	}
	if f.Network.IsValid() {
		q.Set("address", f.Network.String())
	}
	return q
}

// applied returns the value of filtersHeader.
func (f ConnectionFilter) applied() string {
	return strings.Join(slices.Sorted(maps.Keys(f.query())), ", ")
}

func parseConnectionFilter(q url.Values) (f ConnectionFilter, err error) {
	for name, value := range f.parameters() {
		*value = q.Get(name)
	}
	f.TLSCipher, f.Limit = strings.ToUpper(f.TLSCipher), defaultLimit
	if text := q.Get("address"); text != "" {
		if f.Network, err = ParseNetwork(text); err != nil {
			return f, err
		}
	}
	if text := q.Get("limit"); text != "" {
		if f.Limit, err = strconv.Atoi(text); err != nil || f.Limit < 1 || f.Limit > maxConnections {
			return f, fmt.Errorf("the limit %.20q is invalid: write a number from 1 to %d", text, maxConnections)
		}
	}
	return f, f.check()
}

// check returns an error for a value that no connection can have.
func (f ConnectionFilter) check() error {
	for _, c := range []struct {
		name, value string
		known       []string
	}{
		{"protocol", f.Protocol, []string{"mqtt", "mqtt_ws", "tcp", "grpc", "http"}},
		{"TLS version", f.TLSVersion, proxy.TLSVersions()},
		{"MQTT version", f.Version, []string{"3.1", "3.1.1", "5"}},
	} {
		if c.value != "" && !slices.Contains(c.known, c.value) {
			return fmt.Errorf("there is no %s %.20q: there are %s", c.name, c.value, known(c.known))
		}
	}
	return nil
}

// ParseNetwork reads a network, an address, or an address with a port, which it ignores.
func ParseNetwork(text string) (netip.Prefix, error) {
	if network, err := netip.ParsePrefix(text); err == nil {
		const mappedBits = 96 // The length of the prefix of an IPv4-mapped IPv6 address.
		if network.Addr().Is4In6() && network.Bits() >= mappedBits {
			network = netip.PrefixFrom(network.Addr().Unmap(), network.Bits()-mappedBits)
		}
		return network.Masked(), nil
	}
	address, err := netip.ParseAddr(text)
	if err != nil {
		both, err := netip.ParseAddrPort(text)
		if err != nil {
			return netip.Prefix{}, fmt.Errorf("%.50q is not an IP address: write an address or a network, such as 10.0.0.7 or 10.0.0.0/24", text)
		}
		address = both.Addr()
	}
	address = address.Unmap().WithZone("")
	return netip.PrefixFrom(address, address.BitLen()), nil
}
