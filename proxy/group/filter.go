package group

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
)

// NoTLS is the TLS version of a client without TLS.
const NoTLS = "none"

// Client holds the properties of a connected or refused client that a [Filter] compares and [Count] groups by. Missing values are empty.
type Client struct {
	ClientID, Username, MQTTVersion string // From its CONNECT packet.
	Unidentified                    bool   // It may be an MQTT client, but its CONNECT packet was not read.

	Address               netip.Addr // Without a zone.
	Identity              string     // The name in its certificate.
	TLSVersion, TLSCipher string

	Listener, Protocol, Upstream string
	Endpoint, EndpointName, Node string // Endpoint is an address.

	// These are set only for a refused client.
	Reason   string
	Attempts uint64
}

// Filter selects the clients that match all of its fields. An empty field matches every client.
type Filter struct {
	ClientID       string
	ClientIDPrefix string
	Username       string
	MQTTVersion    string
	Network        netip.Prefix
	Identity       string
	TLSVersion     string // Such as "1.2", "none" or "unknown".
	TLSCipher      string // A substring of the cipher's name, in upper case.
	Listener       string
	Protocol       string
	Upstream       string
	Endpoint       string // The endpoint's address, name, node or host.

	// Unidentified selects only clients with [Client].Unidentified. It has no query parameter; see [Filter.Undecided].
	Unidentified bool
}

// Parse reads a filter from the query parameters of an API request. It ignores parameters that are unknown or empty.
func Parse(q url.Values) (f Filter, err error) {
	for name, field := range f.stringFields() {
		*field = q.Get(name)
	}
	f.TLSCipher = strings.ToUpper(f.TLSCipher)
	if text := q.Get("address"); text != "" {
		if f.Network, err = ParseNetwork(text); err != nil {
			return f, err
		}
	}
	for _, c := range []struct{ parameter, what string }{{"protocol", "protocol"}, {"tls_version", "TLS version"}, {"mqtt_version", "MQTT version"}} {
		if value, known := q.Get(c.parameter), Values(c.parameter); value != "" && !slices.Contains(known, value) {
			return f, fmt.Errorf("there is no %s %.20q: there are %s", c.what, value, strings.Join(known, ", "))
		}
	}
	return f, nil
}

// ParseStrictly is like Parse, but refuses parameters that are empty or repeated, and unknown parameters unless they are in allowed. Use it
// where ignoring a parameter would select too many clients.
func ParseStrictly(q url.Values, allowed ...string) (Filter, error) {
	if err := CheckParameters(q, append(Parameters(), allowed...)); err != nil {
		return Filter{}, err
	}
	return Parse(q)
}

// Parameters returns the names of the query parameters that [Parse] reads, in any order.
func Parameters() []string {
	return slices.AppendSeq([]string{"address"}, maps.Keys(new(Filter).stringFields()))
}

// CheckParameters returns an error for a parameter that is empty, repeated, or not in known.
func CheckParameters(q url.Values, known []string) error {
	for _, name := range slices.Sorted(maps.Keys(q)) {
		switch {
		case !slices.Contains(known, name):
			list := strings.Join(slices.Sorted(slices.Values(known)), ", ")
			return fmt.Errorf("there is no parameter %.40q: there are %s", name, cmp.Or(list, "none"))
		case len(q[name]) != 1 || q.Get(name) == "":
			return fmt.Errorf("the parameter %s is empty or repeated: give it one value", name)
		}
	}
	return nil
}

// Values returns the values that a parameter can have, or nil if it takes any text.
func Values(parameter string) []string {
	switch parameter {
	case "protocol":
		return []string{"mqtt", "mqtt_ws", "tcp", "grpc", "http"}
	case "tls_version":
		return []string{NoTLS, "1.0", "1.1", "1.2", "1.3", "unknown"}
	case "mqtt_version":
		return []string{"3.1", "3.1.1", "5"}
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
		addrPort, err := netip.ParseAddrPort(text)
		if err != nil {
			return netip.Prefix{}, fmt.Errorf("%.50q is not an IP address: write an address or a network, such as 10.0.0.7 or 10.0.0.0/24", text)
		}
		address = addrPort.Addr()
	}
	address = address.Unmap().WithZone("")
	return netip.PrefixFrom(address, address.BitLen()), nil
}

// Matches reports whether the filter selects a client.
func (f *Filter) Matches(c *Client) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	return is(f.ClientID, c.ClientID) && strings.HasPrefix(c.ClientID, f.ClientIDPrefix) && is(f.Username, c.Username) &&
		is(f.MQTTVersion, c.MQTTVersion) && (!f.Unidentified || c.Unidentified) && (!f.Network.IsValid() || f.Network.Contains(c.Address)) &&
		is(f.Identity, c.Identity) && is(f.TLSVersion, c.TLSVersion) && strings.Contains(c.TLSCipher, f.TLSCipher) &&
		is(f.Listener, c.Listener) && is(f.Protocol, c.Protocol) && is(f.Upstream, c.Upstream) &&
		(is(f.Endpoint, c.Endpoint) || f.Endpoint == c.EndpointName || f.Endpoint == c.Node || balancer.IsOnHost(c.Endpoint, f.Endpoint))
}

// NeedsConnect reports whether the filter compares something that is only known from a client's CONNECT packet.
func (f Filter) NeedsConnect() bool {
	return f.ClientID != "" || f.ClientIDPrefix != "" || f.Username != "" || f.MQTTVersion != ""
}

// Undecided returns a filter for the unidentified clients that match f in all that is known of them. They might match f if their CONNECT
// packet had been read.
func (f Filter) Undecided() Filter {
	f.ClientID, f.ClientIDPrefix, f.Username, f.MQTTVersion, f.Unidentified = "", "", "", "", true
	return f
}

// Query returns the parameters from which [Parse] makes the filter.
func (f Filter) Query() url.Values {
	q := make(url.Values)
	for name, field := range f.stringFields() {
		if *field != "" {
			q.Set(name, *field)
		}
	}
	if f.Network.IsValid() {
		q.Set("address", f.Network.String())
	}
	return q
}

// stringFields returns pointers to the string fields, by the names of their query parameters.
func (f *Filter) stringFields() map[string]*string {
	return map[string]*string{
		"client_id": &f.ClientID, "client_id_prefix": &f.ClientIDPrefix, "username": &f.Username, "mqtt_version": &f.MQTTVersion,
		"identity": &f.Identity, "tls_version": &f.TLSVersion, "tls_cipher": &f.TLSCipher,
		"listener": &f.Listener, "protocol": &f.Protocol, "upstream": &f.Upstream, "endpoint": &f.Endpoint,
	}
}
