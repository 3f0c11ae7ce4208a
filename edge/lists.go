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
// The list's component is named after the file. So configuration keys that name the same file share one list, and a reload keeps the
// list's content even if routes move.
func useList[V, T any](b *ruleBuilder, key string, values []V, file string, format listFormat[V, T]) route.Condition[T] {
	switch {
	case b.err != nil, file == "" && len(values) == 0:
		return nil
	case file == "":
		return format.condition(values)
	}
	key, name := b.keyPrefix+key, "lists."+format.Name+"."+file
	list, ok := component.Planned[*lists.List[T]](b.plan, name)
	if !ok {
		var inherited *listfile.Content[T]
		var err error
		list, err = component.Use(b.plan, component.Spec[*lists.List[T]]{
			Name:  name,
			State: listState(&inherited, format.ListFormat, file),
			Open: func(*lists.List[T]) (*lists.List[T], error) {
				files := b.files // The list must not keep the plan.
				load := func() (*listfile.Content[T], error) { return format.Load(files, file) }
				return lists.Open(lists.Options[T]{Key: key, File: file, Load: load, Inherited: inherited, Log: b.log})
			},
			Configure: func(l *lists.List[T]) { l.Reload(key) },
			Run:       func(ctx context.Context, l *lists.List[T]) { l.Run(ctx) },
		})
		if err != nil {
			b.err = fmt.Errorf("%s: %w", key, err)
			return nil
		}
	}
	if len(values) == 0 {
		return list
	}
	return anyOf[T]{format.condition(values), list}
}

// listState passes a list to the next process, which stores it in *inherited, and uses it if it finds the file half-written.
//
// Of a large list, only the Shape is passed on: the signs by which a half-written file is recognised. So if a large file is being rewritten
// during an upgrade, the upgrade fails.
func listState[T any](inherited **listfile.Content[T], format configs.ListFormat[T], file string) component.State[*lists.List[T]] {
	return component.State[*lists.List[T]]{
		Save: func(l *lists.List[T], h *handover.State) error {
			c := l.InUse()
			if isLarge := c.Text == nil; isLarge {
				return h.Put(c.Shape, "large_lists", file)
			}
			return h.Put(c.Text, "lists", file)
		},
		Restore: func(h *handover.State) error {
			var large listfile.Content[T]
			if found, err := h.Get(&large.Shape, "large_lists", file); found || err != nil {
				*inherited = &large
				return err
			}
			var text []byte
			_, err := h.Get(&text, "lists", file)
			if c := format.Parse(file, text); len(text) > 0 && c.Mistakes == nil {
				*inherited = c
			}
			return err
		},
	}
}

// useAccessLists sets who may connect to a listener, and to whom its limits do not apply. Files of addresses become components.
func (p *planner) useAccessLists(keyPrefix string, l *configs.Listener, s *proxy.Settings) error {
	b := &ruleBuilder{plan: p.plan, files: p.files, log: p.log, keyPrefix: keyPrefix}
	s.Allow = useList(b, "allow_file", l.Allow, l.AllowFile, allowList())
	s.Deny = useList(b, "deny_file", l.Deny, l.DenyFile, addressList())
	s.Unlimited = useList(b, "", l.Unlimited, "", addressList())
	return b.err
}
