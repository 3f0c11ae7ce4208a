package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
)

// defaultConnections is the default of --limit.
const defaultConnections = 100

func newConnections() *cobra.Command {
	var f adminFlags
	var filter admin.ConnectionFilter
	var address string
	var asJSON, wide bool
	cmd := &cobra.Command{
		Use:        "connections",
		Short:      "List the connections of a running mqedge",
		SuggestFor: []string{"clients", "sessions", "list", "ls"},
		Long: `List the open connections of one edge that match all given filters: at most --limit
of them, in no particular order.

The client id, the user name and the MQTT version come from the CONNECT packet, which
listeners with protocol tcp do not read. Find their clients with --address.

A client id can contain any bytes. The table escapes unprintable bytes as in a shell's
$'...' quoting. In JSON, client_id_base64 holds an id that is not valid UTF-8.

Exit codes: 0 success, 1 mqedge did not respond, or --client-id found no client.`,
		Example: "  mqedge connections --client-id dev-7\n  mqedge connections --address 10.0.0.0/24 --username fleet\n  mqedge connections --client-id-prefix sensor-",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if filter.Limit < 1 {
				return errors.New("--limit must be at least 1")
			}
			if address != "" {
				var err error
				if filter.Network, err = admin.ParseNetwork(address); err != nil {
					return fmt.Errorf("--address: %w", err)
				}
			}
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				list, err := c.Connections(ctx, filter)
				if err != nil {
					return err
				}
				if list.Total == 0 && filter.Endpoint != "" {
					noteUnknown(ctx, c, cmd.ErrOrStderr(), filter.Endpoint)
				}
				missing := list.Total == 0 && filter.ClientID != ""
				switch {
				case asJSON:
					err = printJSON(cmd.OutOrStdout(), list)
				case !missing && wide:
					err = terminal.RenderConnections(cmd.OutOrStdout(), list, time.Now(), 0)
				case !missing:
					err = terminal.RenderConnections(cmd.OutOrStdout(), list, time.Now(), terminalWidth())
				}
				if missing && err == nil {
					return notConnected(filter, list)
				}
				if note := terminal.Unidentified(filter, list); note != "" && filter.ClientID == "" {
					fmt.Fprint(cmd.ErrOrStderr(), terminal.Hanging("", note, textWidth()))
				}
				return err
			})
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&filter.ClientID, "client-id", "", "show only the client with this MQTT client `ID`")
	cmd.Flags().StringVar(&filter.ClientIDPrefix, "client-id-prefix", "", "show only clients whose MQTT client id begins with this `TEXT`")
	cmd.Flags().StringVar(&filter.Username, "username", "", "show only clients with this MQTT user `NAME`")
	cmd.Flags().StringVar(&address, "address", "", "show only clients with this IP `ADDRESS`, or in this network, such as 10.0.0.0/24")
	cmd.Flags().StringVar(&filter.Identity, "identity", "", "show only clients whose certificate has this `NAME`: its common name, or what tls.identity chooses")
	cmd.Flags().StringVar(&filter.Listener, "listener", "", "show only connections of the listener `NAME`")
	cmd.Flags().StringVar(&filter.Upstream, "upstream", "", "show only connections to the upstream `NAME`")
	cmd.Flags().StringVar(&filter.Endpoint, "endpoint", "", "show only connections to this `ENDPOINT`: its name, or its address with or without the port")
	cmd.Flags().StringVar(&filter.TLSVersion, "tls-version", "", "show only clients with this `VERSION` of TLS, such as 1.0; none selects clients without TLS")
	cmd.Flags().StringVar(&filter.TLSCipher, "tls-cipher", "", "show only clients with this `TEXT` in their cipher suite, such as CBC")
	cmd.Flags().StringVar(&filter.Version, "mqtt-version", "", "show only clients with this `VERSION` of MQTT: 3.1, 3.1.1 or 5")
	cmd.Flags().StringVar(&filter.Protocol, "protocol", "", "show only connections with this `PROTOCOL`: mqtt, mqtt_ws, tcp, grpc or http")
	cmd.Flags().IntVar(&filter.Limit, "limit", defaultConnections, "show at most this `NUMBER` of connections")
	cmd.Flags().BoolVar(&wide, "wide", false, "show all columns, even if the terminal is too narrow")
	jsonFlag(cmd, &asJSON)
	cmd.PreRunE = notEmpty("client-id", "client-id-prefix", "username", "address")
	f.completeFlag(cmd, "client-id", clientIDs)
	f.completeFlag(cmd, "listener", listenerNames)
	f.completeFlag(cmd, "upstream", upstreamNames)
	f.completeFlag(cmd, "endpoint", endpointNames)
	f.completeFlag(cmd, "tls-version", oneOf("1.0", "1.1", "1.2", "1.3", "none"))
	f.completeFlag(cmd, "mqtt-version", oneOf("3.1", "3.1.1", "5"))
	f.completeFlag(cmd, "protocol", oneOf("mqtt", "mqtt_ws", "tcp", "grpc", "http"))
	return cmd
}

// notConnected returns the error for a client id that was not found, with what is known about connections whose id cannot be seen.
func notConnected(filter admin.ConnectionFilter, list admin.ConnectionList) error {
	text := fmt.Sprintf("no client with the id %q is connected to this edge", filter.ClientID)
	if filter != (admin.ConnectionFilter{ClientID: filter.ClientID, Limit: filter.Limit}) {
		text += " and matches the other filters"
	}
	if note := terminal.Unidentified(filter, list); note != "" {
		text += ", as far as mqedge can tell\n" + strings.TrimSuffix(terminal.Hanging("", note, textWidth()), "\n")
	}
	return errors.New(text)
}

// noteUnknown keeps a misspelled endpoint from looking empty. That is no error, because scripts wait for endpoints that have left.
func noteUnknown(ctx context.Context, c *admin.Client, out io.Writer, endpoint string) {
	s, err := c.Status(ctx)
	if err == nil && !s.HasEndpoint(endpoint) {
		fmt.Fprintf(out, "There is no endpoint %q: mqedge status lists the endpoints.\n", endpoint)
	}
}
