package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
)

const (
	// completeWithin is how long a shell waits for the running mqedge.
	completeWithin = 500 * time.Millisecond
	// maxCompletions is as many client ids as anybody looks through.
	maxCompletions = 100
)

// completer returns words that may follow args, each with a description after a tab if it has one.
type completer func(ctx context.Context, c *admin.Client, args []string, typed string) ([]string, error)

// complete completes arguments with what the running mqedge knows. If it does not answer soon, there are none. The functions are for
// the first argument, the second and so on.
func (f *adminFlags) complete(arguments ...completer) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) >= len(arguments) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return f.words(arguments[len(args)], args, typed), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFlag is complete for the value of a flag.
func (f *adminFlags) completeFlag(cmd *cobra.Command, flag string, values completer) {
	err := cmd.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return f.words(values, nil, typed), cobra.ShellCompDirectiveNoFileComp
	})
	if err != nil {
		panic(err) // there is no such flag
	}
}

func (f *adminFlags) words(list completer, args []string, typed string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), completeWithin)
	defer cancel()
	c, err := f.client()
	if err != nil {
		return nil
	}
	all, err := list(ctx, c, args, typed)
	if err != nil {
		return nil // an error message would destroy the line that the user types
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(word string) bool {
		value, _, _ := strings.Cut(word, "\t")
		return value == "" || !strings.HasPrefix(value, typed) || strings.ContainsFunc(value, unicode.IsControl)
	})
}

func oneOf(words ...string) completer {
	return func(context.Context, *admin.Client, []string, string) ([]string, error) {
		return slices.Clone(words), nil
	}
}

func listenerNames(ctx context.Context, c *admin.Client, _ []string, _ string) ([]string, error) {
	s, err := c.Status(ctx)
	var names []string
	for _, l := range s.Listeners {
		names = append(names, fmt.Sprintf("%s\t%s, %s", l.Name, l.Protocol, strings.Join(l.Addresses, ", ")))
	}
	return names, err
}

func upstreamNames(ctx context.Context, c *admin.Client, _ []string, _ string) ([]string, error) {
	s, err := c.Status(ctx)
	var names []string
	for _, u := range s.Upstreams {
		names = append(names, fmt.Sprintf("%s\t%s", u.Name, count(len(u.Endpoints), "endpoint")))
	}
	return names, err
}

// endpointNames returns the endpoints of the upstream in args, or all.
func endpointNames(ctx context.Context, c *admin.Client, args []string, _ string) ([]string, error) {
	s, err := c.Status(ctx)
	var names []string
	for _, u := range s.Upstreams {
		if len(args) > 0 && args[0] != u.Name {
			continue
		}
		for _, e := range u.Endpoints {
			names = append(names, fmt.Sprintf("%s\t%s, %s", e.Address, u.Name, e.State()))
			if e.Name != "" {
				names = append(names, fmt.Sprintf("%s\t%s, %s", e.Name, e.Address, e.State()))
			}
		}
	}
	return names, err
}

// hostNames returns what --host takes: the hosts and the names of endpoints.
func hostNames(ctx context.Context, c *admin.Client, _ []string, _ string) ([]string, error) {
	s, err := c.Status(ctx)
	var names []string
	for _, u := range s.Upstreams {
		for _, e := range u.Endpoints {
			host, _, _ := net.SplitHostPort(e.Address)
			names = append(names, host, e.Name)
		}
	}
	return names, err
}

// routeNames returns the upstreams of the routes of the listener in args.
func routeNames(ctx context.Context, c *admin.Client, args []string, _ string) ([]string, error) {
	s, err := c.Status(ctx)
	var names []string
	for _, l := range s.Listeners {
		for _, r := range l.Routes {
			if l.Name == args[0] && r.Upstream != "" && !slices.Contains(names, r.Upstream) {
				names = append(names, r.Upstream)
			}
		}
	}
	return names, err
}

func clientIDs(ctx context.Context, c *admin.Client, _ []string, typed string) ([]string, error) {
	list, err := c.Connections(ctx, admin.ConnectionFilter{ClientIDPrefix: typed, Limit: maxCompletions})
	var ids []string
	for _, conn := range list.Connections {
		if conn.ClientID != "" {
			ids = append(ids, fmt.Sprintf("%s\tfrom %s", conn.ClientID, conn.Client.Addr()))
		}
	}
	return ids, err
}

func refusedIDs(ctx context.Context, c *admin.Client, _ []string, _ string) ([]string, error) {
	list, err := c.Refused(ctx, admin.RefusedQuery{})
	var ids []string
	for _, e := range list.Refused {
		ids = append(ids, e.ID())
	}
	return ids, err
}
