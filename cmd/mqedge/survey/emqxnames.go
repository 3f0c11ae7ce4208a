package survey

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// eventPrefix begins the topics of EMQX's events. The name of the node follows.
const eventPrefix = "$SYS/brokers/"

// askNames asks EMQX which node each port belongs to, and returns the names by address. The error says why some are missing. By default,
// EMQX tells that only to clients from 127.0.0.1, and from 6.3 on to nobody.
func askNames(ctx context.Context, ports []Port) (names map[string]string, err error) {
	names = make(map[string]string)
	firstPort := make(map[string]Port) // By the name of its node.
	ambiguous := make(map[string]bool)
	tells := make(map[string]bool) // By host. A host that has not told the name of its first port is not asked again.
	for _, port := range ports {
		if port.NeedsLogin {
			err = errors.New(port.LoginFailure)
			continue
		}
		if told, asked := tells[port.host()]; asked && !told {
			continue
		}
		name, failure := port.nodeAsSeenBy(ctx, port)
		tells[port.host()] = tells[port.host()] || failure == nil
		if failure != nil {
			err = fmt.Errorf("%s: %w", port.Address, failure)
			continue
		}
		names[port.Address] = name
		first, known := firstPort[name]
		if !known {
			firstPort[name] = port
			continue
		}
		// Names are unique only within a cluster. Independent brokers often have the same default name.
		if seen, _ := port.nodeAsSeenBy(ctx, first); seen != name {
			ambiguous[name] = true
			err = fmt.Errorf("%s and %s both have the name %s, but are not one node", first.Address, port.Address, name)
		}
	}
	maps.DeleteFunc(names, func(_, name string) bool { return ambiguous[name] })
	return names, err
}

// nodeAsSeenBy subscribes to EMQX's "connected" event at observer, logs in at p, and returns the node name from the event's topic.
// observer may be p itself.
func (p *Port) nodeAsSeenBy(ctx context.Context, observer Port) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	visit, watch := p.newLogin(), observer.newLogin()
	eventSuffix := "/clients/" + visit.ClientID + "/connected"
	watch.Topics = []string{eventPrefix + "+" + eventSuffix}
	watcher, err := watch.Open(ctx, observer.Address)
	if err != nil {
		return "", err
	}
	defer watcher.Close()
	defer context.AfterFunc(ctx, watcher.Interrupt)()
	visitor, err := visit.Open(ctx, p.Address)
	if err != nil {
		return "", err
	}
	defer visitor.Close()
	for {
		topic, err := watcher.Receive()
		if err != nil {
			return "", errors.New("the broker does not report logins below " + eventPrefix)
		}
		if name, isEvent := strings.CutSuffix(strings.TrimPrefix(topic, eventPrefix), eventSuffix); isEvent {
			return usableName(name)
		}
	}
}

// usableName returns the name of an EMQX node as a configuration can have it, which is without the colons of an IPv6 address.
func usableName(node string) (string, error) {
	name := strings.ReplaceAll(node, ":", "_")
	if !configs.IsEndpointName(name) {
		return "", fmt.Errorf("mqedge cannot use %q as the name of a node", node)
	}
	return name, nil
}
