package edge

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/lists"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/route"
)

// listFormat says how the values of type V in a list file become a condition on a T.
type listFormat[V, T any] struct {
	name      string
	parse     configs.ListParser[V]
	condition func([]V) route.Condition[T]
}

func nameList() listFormat[string, string] {
	return listFormat[string, string]{"names", configs.ParseNames, func(names []string) route.Condition[string] { return route.NewPatterns(names) }}
}

func hostList() listFormat[string, string] {
	return listFormat[string, string]{"hosts", configs.ParseHosts, func(hosts []string) route.Condition[string] { return route.NewPatterns(route.HostNames(hosts)) }}
}

func addressList() listFormat[netip.Prefix, netip.Addr] {
	return listFormat[netip.Prefix, netip.Addr]{"addresses", configs.ParseNetworks, func(p []netip.Prefix) route.Condition[netip.Addr] { return route.NewNetworks(p) }}
}

func allowList() listFormat[netip.Prefix, netip.Addr] {
	return listFormat[netip.Prefix, netip.Addr]{"allowed", configs.ParseAllowed, addressList().condition}
}

// anyOf is met by the values in the configuration and by those in a file.
type anyOf[T any] struct{ written, file route.Condition[T] }

func (a anyOf[T]) Match(value T) bool { return a.written.Match(value) || a.file.Match(value) }

// useList returns the condition with the values in the configuration and those in a file, or nil if there are neither.
//
// The component is named after the file and not after the key. So keys share it, and it keeps its content during a reload even if routes move.
func useList[V, T any](u *ruleUser, key string, values []V, file string, format listFormat[V, T]) route.Condition[T] {
	switch {
	case u.err != nil, file == "" && len(values) == 0:
		return nil
	case file == "":
		return format.condition(values)
	}
	key, name := u.at+key, "lists."+format.name+"."+file
	list, ok := component.Planned[*lists.List[T]](u.plan, name)
	if !ok {
		var before []byte
		var err error
		list, err = component.Use(u.plan, component.Spec[*lists.List[T]]{
			Name:  name,
			State: component.Carry(&before, listData[T], "lists", file),
			Open: func(*lists.List[T]) (*lists.List[T], error) {
				return lists.Open(lists.Options[T]{
					Key: key, File: file, Read: configs.ReadList, Parse: format.parser(file), Inherited: before, Log: u.log,
				})
			},
			Configure: func(l *lists.List[T]) { l.Reload(key) },
			Run:       func(ctx context.Context, l *lists.List[T]) { l.Run(ctx) },
		})
		if err != nil {
			u.err = fmt.Errorf("%s: %w", key, err)
			return nil
		}
	}
	if len(values) == 0 {
		return list
	}
	return anyOf[T]{format.condition(values), list}
}

func (f listFormat[V, T]) parser(file string) func([]byte) (lists.Content[T], error) {
	return func(data []byte) (lists.Content[T], error) {
		values, warnings, err := f.parse(file, data)
		return lists.Content[T]{Values: f.condition(values), Empty: len(values) == 0, Warnings: warnings}, err
	}
}

// listData returns the content in use. The next process needs it if the file is invalid by then.
func listData[T any](l *lists.List[T]) []byte {
	_, data := l.Data()
	return data
}

// useAddresses sets who may connect to a listener, and to whom its limits do not apply. Files of addresses become components.
func (p *planner) useAddresses(at string, l *configs.Listener, s *proxy.Settings) error {
	u := &ruleUser{plan: p.plan, log: p.log, at: at}
	s.Allow = useList(u, "allow_file", l.Allow, l.AllowFile, allowList())
	s.Deny = useList(u, "deny_file", l.Deny, l.DenyFile, addressList())
	s.Unlimited = useList(u, "", l.Unlimited, "", addressList())
	return u.err
}
