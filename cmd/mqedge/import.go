package main

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/haproxy"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/nginx"
	"github.com/mqedge/mqedge/configs"
)

const importNotes = `Each line that needs your decision gets a note on stderr:
  FILE:LINE: directive: severity: the reason, and what mqedge does instead

The severity is "information", "stricter than before" or "looser than before". Looser
means that mqedge might admit clients or requests that FILE refuses. A listener with
such a note is left out, unless you accept the risk with --accept-looser=FILE:LINE.

The import then checks the new configuration, and ends with a table that says whether
mqedge serves each port of FILE as before, differently or not at all.

A listener gets the protocol mqtt or mqtt_ws only if FILE clearly points to MQTT.
Otherwise it gets tcp, which works for any traffic.

Exit codes:
  0  success
  1  the import left out a listener with a looser note, or a server that might
     proxy clients to an MQTT broker (see --accept-left-out)
  2  there is nothing to import, or FILE is not a configuration of the proxy
     that the command names`

func newImport() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "import",
		Short:      "Convert an nginx or HAProxy configuration",
		SuggestFor: []string{"convert", "migrate"},
		Args:       noCommand,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("name the program: mqedge import nginx FILE, or mqedge import haproxy FILE")
		},
	}
	cmd.AddCommand(newImportNginx(), newImportHAProxy())
	return cmd
}

func newImportNginx() *cobra.Command {
	o := convert.Options{ForImage: configs.InImage()}
	var verbose bool
	var asking askFlags
	cmd := &cobra.Command{
		Use:   "nginx FILE",
		Short: "Convert an nginx configuration: stream {}, proxy_pass and grpc_pass",
		Long: `Print a configuration equivalent to the nginx servers that proxy clients: those in
stream {}, and those with proxy_pass or grpc_pass. FILE is the main file, such as
/etc/nginx/nginx.conf, or a file included in stream {} or http {}. Files that it
includes are read too. FILE can also be the output of nginx -T from another host.

` + importAsking + `

` + importNotes,
		Example: "  mqedge import nginx /etc/nginx/nginx.conf --live-moves > mqedge.yaml",
		Args:    takes(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkProtocol(o.Protocol); err != nil {
				return err
			}
			result, err := asking.run(cmd, args, o, func(o convert.Options) (*convert.Result, error) { return nginx.Import(args[0], o) })
			return printImport(cmd, result, verbose, err)
		},
	}
	importFlags(cmd, &o, &verbose)
	asking.add(cmd)
	return cmd
}

func newImportHAProxy() *cobra.Command {
	var o convert.Options
	var verbose bool
	var asking askFlags
	cmd := &cobra.Command{
		Use:   "haproxy FILE...",
		Short: "Convert an HAProxy configuration: frontends and backends",
		Long: `Print a configuration equivalent to an HAProxy configuration for TCP (mode tcp), MQTT
over WebSocket, and gRPC. FILE is the main file, such as /etc/haproxy/haproxy.cfg.
HAProxy does not have to be installed. If FILE uses environment variables, run the
command in HAProxy's environment. If HAProxy is started with several -f files or
directories, name all of them in the same order.

` + importAsking + `

` + importNotes,
		Example: "  mqedge import haproxy /etc/haproxy/haproxy.cfg --live-moves > mqedge.yaml",
		Args:    takes(1, math.MaxInt),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkProtocol(o.Protocol); err != nil {
				return err
			}
			result, err := asking.run(cmd, args, o, func(o convert.Options) (*convert.Result, error) { return haproxy.Import(args, o) })
			return printImport(cmd, result, verbose, err)
		},
	}
	cmd.Flags().BoolP("file", "f", false, "has no effect; it lets you write -f before each FILE, as on HAProxy's command line")
	importFlags(cmd, &o, &verbose)
	asking.add(cmd)
	return cmd
}

func importFlags(cmd *cobra.Command, o *convert.Options, verbose *bool) {
	cmd.Flags().BoolVar(verbose, "verbose", false, "also print repeated notes, and notes that need no decision")
	cmd.Flags().StringArrayVar(&o.Accept, convert.AcceptFlag, nil, "import a listener although the directive at `FILE:LINE` is marked as looser, so that mqedge may admit clients that your current proxy refuses; can be repeated; without a value, accepts all such directives")
	cmd.Flags().Lookup(convert.AcceptFlag).NoOptDefVal = convert.AcceptAll
	cmd.Flags().StringArrayVar(&o.AcceptLeftOut, convert.AcceptLeftOutFlag, nil, "let the import succeed without the server at `FILE:LINE`, although that server may serve MQTT clients; can be repeated; without a value, accepts all such servers")
	cmd.Flags().Lookup(convert.AcceptLeftOutFlag).NoOptDefVal = convert.AcceptAll
	cmd.Flags().StringVar(&o.Protocol, "protocol", "", "the protocol for all listeners (`mqtt|tcp`), instead of a guess for each")
	cmd.RegisterFlagCompletionFunc("protocol", cobra.FixedCompletions([]string{"mqtt", "tcp"}, cobra.ShellCompDirectiveNoFileComp))
}

func checkProtocol(protocol string) error {
	if protocol != "" && protocol != "mqtt" && protocol != "tcp" {
		return fmt.Errorf("--protocol %q: write mqtt or tcp", protocol)
	}
	return nil
}

// printImport prints the result of an import. It can have notes even if there was an error.
func printImport(cmd *cobra.Command, result *convert.Result, verbose bool, err error) error {
	if result != nil {
		for _, line := range result.Messages(verbose) {
			fmt.Fprintln(cmd.ErrOrStderr(), line)
		}
		for _, p := range result.Problems {
			fmt.Fprintln(cmd.ErrOrStderr(), "mqedge check:", p)
		}
		// On a terminal, the table follows the configuration.
		defer fmt.Fprint(cmd.ErrOrStderr(), convert.PortTable(result.Ports))
	}
	if err != nil {
		return &failure{code: exitUsage, err: err}
	}
	if _, err := cmd.OutOrStdout().Write(result.YAML); err != nil {
		return &failure{code: exitFailed, err: err}
	}
	if len(result.LeftOut) > 0 {
		return &failure{code: exitFailed, err: fmt.Errorf("the listeners for %s are left out, because they could admit clients that are refused today: "+
			"see the notes that say %q", strings.Join(result.LeftOut, ", "), convert.Looser)}
	}
	if len(result.LostBrokers) > 0 && result.YAML == nil {
		return &failure{code: exitFailed, err: fmt.Errorf("every server is left out, including what may lead to a broker at %s: "+
			"the notes say why, and what to do", strings.Join(result.LostBrokers, ", "))}
	}
	if len(result.LostBrokers) > 0 {
		return &failure{code: exitFailed, err: fmt.Errorf("clients that may reach a broker through %s would no longer be served: "+
			"see the notes for these lines, or accept that with --%s", strings.Join(result.LostBrokers, ", "), convert.AcceptLeftOutFlag)}
	}
	return nil
}
