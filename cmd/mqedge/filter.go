package main

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/proxy/group"
)

// filterFlag is a flag that selects clients. Its parameter in the API has underscores in place of the dashes.
type filterFlag struct {
	name, usage string
	values      completer // Shell completion. Client ids and user names come from open connections.
}

// filterFlags returns the flags that the commands connections, refused and kick share. addFilters puts "select " before each usage.
func filterFlags() []filterFlag {
	return []filterFlag{
		{"client-id", "the client with this MQTT client `ID`", clientIDs},
		{"client-id-prefix", "clients whose MQTT client id begins with this `TEXT`", oneOf()},
		{"username", "clients with this MQTT user `NAME`", usernames},
		{"address", "clients with this IP `ADDRESS`, or in this network, such as 10.0.0.0/24", oneOf()},
		{"identity", "clients whose certificate has this `NAME`: the common name, or the field that tls.identity selects", oneOf()},
		{"listener", "clients of the listener `NAME`", listenerNames},
		{"upstream", "clients of the upstream `NAME`", upstreamNames},
		{"endpoint", "clients of this `ENDPOINT`, which you can give as a node name, an endpoint name, or an address with or without the port", endpointNames},
		{"tls-version", "clients with this TLS `VERSION`, such as 1.0; the value none selects clients without TLS", oneOf(group.Values("tls_version")...)},
		{"tls-cipher", "clients with this `TEXT` in their cipher suite, such as CBC", oneOf()},
		{"mqtt-version", "clients with this MQTT `VERSION`: 3.1, 3.1.1 or 5", oneOf(group.Values("mqtt_version")...)},
		{"protocol", "clients with this `PROTOCOL`: mqtt, mqtt_ws, tcp, grpc or http", oneOf(group.Values("protocol")...)},
	}
}

func (f filterFlag) parameter() string { return strings.ReplaceAll(f.name, "-", "_") }

// addFilters adds the flags that select clients. Unless it is nil, adapt may replace the completer of each parameter.
func (f *adminFlags) addFilters(cmd *cobra.Command, adapt func(values completer, parameter string) completer) {
	for _, flag := range filterFlags() {
		cmd.Flags().String(flag.name, "", "select "+flag.usage)
		if adapt != nil {
			flag.values = adapt(flag.values, flag.parameter())
		}
		f.completeFlag(cmd, flag.name, flag.values)
	}
}

// Values for the parameter refused. Only refused clients can be grouped by reason.
const (
	forConnected = false
	forRefused   = true
)

// addGroupBy adds --by, which [parseGroupBy] reads.
func (f *adminFlags) addGroupBy(cmd *cobra.Command, refused bool) {
	choices := group.Choices(refused)
	cmd.Flags().String("by", "", "count the clients by this `FIELD`, largest group first: "+strings.Join(choices, ", "))
	f.completeFlag(cmd, "by", oneOf(choices...))
}

// parseFilter returns the filter that the flags describe. It refuses an empty client id, prefix, user name or address, because an unset
// variable in a script would otherwise select all clients.
func parseFilter(cmd *cobra.Command) (group.Filter, error) {
	if err := notEmpty("client-id", "client-id-prefix", "username", "address")(cmd, nil); err != nil {
		return group.Filter{}, err
	}
	q := make(url.Values)
	for _, flag := range filterFlags() {
		q.Set(flag.parameter(), cmd.Flag(flag.name).Value.String())
		if _, err := group.Parse(q); err != nil { // Parsing after each flag shows which one is invalid.
			return group.Filter{}, fmt.Errorf("--%s: %w", flag.name, err)
		}
	}
	return group.Parse(q)
}

// parseGroupBy returns the value of --by, or "" without that flag.
func parseGroupBy(cmd *cobra.Command, refused bool) (group.By, error) {
	if !cmd.Flags().Changed("by") {
		return "", nil
	}
	by, err := group.ParseBy(cmd.Flag("by").Value.String(), refused)
	if err != nil {
		return "", fmt.Errorf("--by: %w", err)
	}
	return by, nil
}
