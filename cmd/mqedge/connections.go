package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/proxy/group"
)

// defaultConnections is the default of --limit.
const defaultConnections = 100

func newConnections() *cobra.Command {
	var f adminFlags
	var l connectionListing
	cmd := &cobra.Command{
		Use:        "connections [CLIENT_ID]",
		Short:      "List the connections of a running mqedge",
		SuggestFor: []string{"clients", "sessions", "list", "ls"},
		Long: `List the open connections of one edge that match all given filters. CLIENT_ID is short
for --client-id. Listeners with protocol tcp read no client id, user name or MQTT
version, so use --address to find their clients.

If you give a client id and no other filter, the command also shows how the device's
latest connections ended and when it was refused, even while it is offline. With
--all-edges, which needs gossip, this history covers the other edges too.

The table escapes unprintable bytes as in a shell's $'...' quoting. In JSON,
client_id_base64 holds an id that is not valid UTF-8.

Exit codes:
  0  success
  1  mqedge did not respond, or no client has the given client id
  4  with --all-edges, the data of an edge is missing`,
		Example:           "  mqedge connections dev-7\n  mqedge connections dev-7 --all-edges\n  mqedge connections --by username\n  mqedge connections --address 10.0.0.0/24 --username fleet\n  mqedge connections --client-id-prefix sensor-",
		Args:              takesClientID,
		ValidArgsFunction: f.complete(clientIDs),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if l.limit < 1 {
				return errors.New("--limit must be at least 1")
			}
			if l.filter, err = parseFilter(cmd); err != nil {
				return err
			}
			if l.by, err = parseGroupBy(cmd, forConnected); err != nil {
				return err
			}
			if err := l.sort.Check(l.limit); err != nil {
				return fmt.Errorf("--sort: %w", err)
			}
			if l.sort != "" && l.by != "" {
				return errors.New("--sort lists connections, and --by counts them: give only one")
			}
			if err := l.checkAllEdges(); err != nil {
				return err
			}
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				return l.run(ctx, c, cmd.OutOrStdout(), cmd.ErrOrStderr())
			})
		},
	}
	f.add(cmd)
	f.addFilters(cmd, nil)
	f.addGroupBy(cmd, forConnected)
	cmd.Flags().StringVar((*string)(&l.sort), "sort", "", "list the busiest connections first, by their bytes in this `DIRECTION`: in (from the client), out (to the client) or total")
	f.completeFlag(cmd, "sort", oneOf(admin.Sorts()...))
	cmd.Flags().IntVar(&l.limit, "limit", defaultConnections, "show at most this `NUMBER` of connections or groups")
	cmd.Flags().BoolVar(&l.wide, "wide", false, "show all columns, such as the user name, even if the terminal is too narrow")
	cmd.Flags().BoolVar(&l.allEdges, "all-edges", false, "search all edges of the gossip cluster for the client id, and show the client's history from all of them")
	jsonFlag(cmd, &l.asJSON)
	return cmd
}

type connectionListing struct {
	filter       group.Filter
	by           group.By // It is empty for a list of single connections.
	sort         admin.Sort
	limit        int
	asJSON, wide bool
	allEdges     bool
}

func (l *connectionListing) onlyByID() bool {
	return l.filter.ClientID != "" && l.filter == group.Filter{ClientID: l.filter.ClientID}
}

func (l *connectionListing) run(ctx context.Context, c *admin.Client, out, errs io.Writer) error {
	width := terminalWidth()
	if l.wide {
		width = 0
	}
	if l.allEdges {
		return l.searchAllEdges(ctx, c, out, errs, width)
	}
	show := l.list
	if l.by != "" {
		show = l.count
	}
	list, err := show(ctx, c, out, width)
	if err != nil {
		return err
	}
	if list.History != nil && !l.asJSON {
		if err := showHistory(out, errs, list, width); err != nil {
			return err
		}
	}
	if l.filter.ClientID != "" && !l.asJSON {
		noteOtherEdges(errs, list.OtherEdges)
	}
	if list.Total == 0 && l.filter.Endpoint != "" {
		noteUnknownEndpoint(ctx, c, errs, l.filter.Endpoint)
	}
	if list.Total == 0 && l.filter.ClientID != "" {
		return notConnected(l.filter, list)
	}
	if note := terminal.Unidentified(list); note != "" && l.filter.ClientID == "" {
		fmt.Fprint(errs, terminal.Hanging("", note, textWidth()))
	}
	return nil
}

func (l *connectionListing) list(ctx context.Context, c *admin.Client, out io.Writer, width int) (admin.ConnectionList, error) {
	list, err := c.SortedConnections(ctx, l.filter, l.sort, l.limit)
	if err == nil && l.onlyByID() {
		list.History, err = c.DeviceHistory(ctx, l.filter.ClientID)
	}
	switch {
	case err != nil:
		return list, err
	case l.asJSON:
		return list, printJSON(out, list)
	case list.Total == 0 && l.filter.ClientID != "": // The caller's error says so.
		return list, nil
	}
	return list, terminal.RenderConnections(out, list, time.Now(), width)
}

// count shows the groups, and returns only the numbers of the list.
func (l *connectionListing) count(ctx context.Context, c *admin.Client, out io.Writer, width int) (admin.ConnectionList, error) {
	groups, err := c.ConnectionGroups(ctx, l.filter, l.by, l.limit)
	list := admin.ConnectionList{Total: groups.Total, Unidentified: groups.Unidentified}
	switch {
	case err != nil:
		return list, err
	case l.asJSON:
		return list, printJSON(out, groups)
	}
	return list, terminal.RenderConnectionGroups(out, groups, width)
}

// showHistory writes the history of a device below its open connections. An empty history gets a note only if the device is offline.
func showHistory(out, errs io.Writer, list admin.ConnectionList, width int) error {
	switch isEmpty := len(list.History.Events) == 0; {
	case isEmpty && list.Total > 0:
		return nil
	case isEmpty:
		out = errs
	case list.Total > 0:
		fmt.Fprintln(out)
	}
	return terminal.RenderDeviceHistory(out, list.History, time.Now(), width)
}

// notConnected returns the error for a client id that was not found, with what is known about connections whose id cannot be seen.
func notConnected(filter group.Filter, list admin.ConnectionList) error {
	text := fmt.Sprintf("no client with the id %q is connected to this edge", filter.ClientID)
	if filter != (group.Filter{ClientID: filter.ClientID}) {
		text += " and matches the other filters"
	}
	if note := terminal.Unidentified(list); note != "" {
		text += ", as far as mqedge can tell\n" + strings.TrimSuffix(terminal.Hanging("", note, textWidth()), "\n")
	}
	return errors.New(text)
}

// noteUnknownEndpoint keeps a misspelled endpoint from looking empty. That is no error, because scripts wait for endpoints that have left.
func noteUnknownEndpoint(ctx context.Context, c *admin.Client, out io.Writer, endpoint string) {
	s, err := c.Status(ctx)
	if err == nil && !s.HasEndpoint(endpoint) {
		fmt.Fprintf(out, "There is no endpoint %q: mqedge status lists the endpoints.\n", endpoint)
	}
}
