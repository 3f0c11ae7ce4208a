package edge

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/listfile"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/lists"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/route"
)

// listFormat says how the values of type V in the configuration, and the lines of a list file, become a condition on a T.
type listFormat[V, T any] struct {
	configs.ListFormat[T]
	condition func([]V) route.Condition[T]
}

func nameList() listFormat[string, string] {
	return listFormat[string, string]{configs.NameList(), func(names []string) route.Condition[string] { return route.NewPatterns(names) }}
}

func hostList() listFormat[string, string] {
	return listFormat[string, string]{configs.HostList(), func(hosts []string) route.Condition[string] { return route.NewPatterns(route.HostNames(hosts)) }}
}

func addressList() listFormat[netip.Prefix, netip.Addr] {
	return listFormat[netip.Prefix, netip.Addr]{configs.AddressList(), func(p []netip.Prefix) route.Condition[netip.Addr] { return route.NewNetworks(p) }}
}

func allowList() listFormat[netip.Prefix, netip.Addr] {
	return listFormat[netip.Prefix, netip.Addr]{configs.AllowedList(), addressList().condition}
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
	key, name := u.at+key, "lists."+format.Name+"."+file
	list, ok := component.Planned[*lists.List[T]](u.plan, name)
	if !ok {
		var before *listfile.Content[T]
		var err error
		list, err = component.Use(u.plan, component.Spec[*lists.List[T]]{
			Name:  name,
			State: listState(&before, format.ListFormat, file),
			Open: func(*lists.List[T]) (*lists.List[T], error) {
				files := u.files // The list must not keep the plan.
				load := func() (*listfile.Content[T], error) { return format.Load(files, file) }
				return lists.Open(lists.Options[T]{Key: key, File: file, Load: load, Inherited: before, Log: u.log})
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

// listState passes on the text of a list, which the next process needs if the file is being rewritten by then. For a large list it passes on
// only enough to notice that, and the upgrade then fails.
func listState[T any](before **listfile.Content[T], format configs.ListFormat[T], file string) component.State[*lists.List[T]] {
	return component.State[*lists.List[T]]{
		Save: func(l *lists.List[T], h *handover.State) error {
			c := l.InUse()
			if c.Text == nil {
				return h.Put(c.Shape, "large_lists", file)
			}
			return h.Put(c.Text, "lists", file)
		},
		Restore: func(h *handover.State) error {
			var large listfile.Content[T]
			if found, err := h.Get(&large.Shape, "large_lists", file); found || err != nil {
				*before = &large
				return err
			}
			var text []byte
			_, err := h.Get(&text, "lists", file)
			if c := format.Parse(file, text); len(text) > 0 && c.Mistakes == nil {
				*before = c
			}
			return err
		},
	}
}

// useAddresses sets who may connect to a listener, and to whom its limits do not apply. Files of addresses become components.
func (p *planner) useAddresses(at string, l *configs.Listener, s *proxy.Settings) error {
	u := &ruleUser{plan: p.plan, files: p.files, log: p.log, at: at}
	s.Allow = useList(u, "allow_file", l.Allow, l.AllowFile, allowList())
	s.Deny = useList(u, "deny_file", l.Deny, l.DenyFile, addressList())
	s.Unlimited = useList(u, "", l.Unlimited, "", addressList())
	return u.err
}
