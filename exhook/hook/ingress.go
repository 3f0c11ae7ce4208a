package hook

import (
	"fmt"
	"slices"
	"strings"
)

// EMQX 6.3 added the hook message.ingress, but kept version v3 of the ExHook protocol. An older node that is offered this hook refuses all
// hooks. The list of hooks for a node must therefore depend on its EMQX release.

func (h Hook) existsIn(v Version) bool { return h != MessageIngress || v == V3 }

// Known returns the specs whose hooks the node's EMQX release supports. It does not change specs.
func (b Broker) Known(specs []Spec) []Spec {
	if b.knowsIngress() {
		return specs
	}
	older, _ := splitIngress(specs)
	return older
}

// Complete returns all hooks that a hook server wants, given its response to this node's OnProviderLoaded. A server may omit
// message.ingress when it responds to an old node, and still want it from newer nodes. So for an old node, Complete copies that hook from
// the server's previous list.
func (b Broker) Complete(response, previous []Spec) []Spec {
	if _, ingress := splitIngress(response); len(ingress) > 0 || b.knowsIngress() {
		return response
	}
	_, ingress := splitIngress(previous)
	return slices.Concat(response, ingress)
}

// knowsIngress reports whether the node runs EMQX 6.3 or later. It is false if the version cannot be read.
func (b Broker) knowsIngress() bool {
	var major, minor int
	if _, err := fmt.Sscanf(b.Version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	for _, early := range []string{"6.3.0-alpha", "6.3.0-beta", "6.3.0-M"} { // the hook came after 6.3.0-beta.2
		if strings.HasPrefix(b.Version, early) {
			return false
		}
	}
	return major > 6 || major == 6 && minor >= 3
}

// splitIngress separates the specs of message.ingress from those of older hooks.
func splitIngress(specs []Spec) (older, ingress []Spec) {
	for _, s := range specs {
		if s.Name == MessageIngress.String() {
			ingress = append(ingress, s)
		} else {
			older = append(older, s)
		}
	}
	return older, ingress
}
