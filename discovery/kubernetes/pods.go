package kubernetes

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Pod is a pod of a Service. An endpoint that is not a pod, as in a Service without a selector, has no UID and may have no name.
type Pod struct {
	Address     string `json:"address"` // IP:port
	Name        string `json:"name,omitempty"`
	UID         string `json:"uid,omitempty"` // Unlike the address and the name, it is never given to another pod.
	Serving     bool   `json:"serving,omitempty"`
	Terminating bool   `json:"terminating,omitempty"`
	Namespace   string `json:"namespace,omitempty"` // It is empty for the namespace of mqedge's own pod.
}

// Node returns the name of the pod as a node, such as emqx-0. Names are unique only in a namespace, so a namespace other than mqedge's own
// is appended: emqx-0.green.
func (p Pod) Node() string {
	if p.Name == "" || p.Namespace == "" {
		return p.Name
	}
	return p.Name + "." + p.Namespace
}

// slice is the part of an EndpointSlice that mqedge uses.
type slice struct {
	Metadata  metadata   `json:"metadata"`
	Endpoints []endpoint `json:"endpoints"`
	Ports     []port     `json:"ports"`
}

type metadata struct {
	Name            string `json:"name"`
	ResourceVersion string `json:"resourceVersion"`
}

type endpoint struct {
	Addresses  []string `json:"addresses"` // The API gives a meaning only to the first.
	Hostname   string   `json:"hostname"`
	Conditions struct {
		Ready       *bool `json:"ready"`
		Serving     *bool `json:"serving"`
		Terminating bool  `json:"terminating"`
	} `json:"conditions"`
	TargetRef struct {
		Name string `json:"name"`
		UID  string `json:"uid"`
	} `json:"targetRef"`
}

type port struct {
	Name     string `json:"name"`
	Port     uint16 `json:"port"`
	Protocol string `json:"protocol"`
}

// serving uses the condition ready only if serving is missing, because ready is always true with publishNotReadyAddresses.
func (e *endpoint) serving() bool {
	condition := cmp.Or(e.Conditions.Serving, e.Conditions.Ready)
	return condition == nil || *condition
}

// podsOf returns the pods of some slices, ordered by name. Each pod and each address occurs once. A pod that has an address of each family
// gets the IPv6 address if preferIPv6 is set.
func podsOf(all map[string]slice, wantedPort string, preferIPv6 bool) ([]Pod, error) {
	ordered := slices.SortedFunc(maps.Values(all), func(a, b slice) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
	portOf, err := choosePort(ordered, wantedPort)
	if err != nil {
		return nil, err
	}
	pods := make(map[string]Pod)
	for _, s := range ordered {
		number := portOf(s)
		for _, e := range s.Endpoints {
			if number == 0 || len(e.Addresses) == 0 {
				continue
			}
			ip, err := netip.ParseAddr(e.Addresses[0])
			if err != nil {
				continue // The address type FQDN is deprecated, and kube-proxy ignores it too.
			}
			pod := Pod{
				Address: netip.AddrPortFrom(ip, number).String(), Name: cmp.Or(e.TargetRef.Name, e.Hostname), UID: e.TargetRef.UID,
				Serving: e.serving(), Terminating: e.Conditions.Terminating,
			}
			id := cmp.Or(pod.UID, e.TargetRef.Name, pod.Address)
			if twin, seen := pods[id]; seen {
				// Slices change one after the other, so they may disagree for a moment. A pod never stops terminating.
				pod.Serving, pod.Terminating = pod.Serving || twin.Serving, pod.Terminating || twin.Terminating
				if ip.Is6() != preferIPv6 {
					pod.Address = twin.Address
				}
			}
			pods[id] = pod
		}
	}
	return onePerAddress(slices.Collect(maps.Values(pods))), nil
}

// onePerAddress decides between pods with the same address: a new pod can get the address of one that is still listed, and pods in the
// host's network share it. The pod that serves wins, and among those the one that stays.
func onePerAddress(pods []Pod) []Pod {
	rank := func(p Pod) int {
		switch {
		case p.Serving && !p.Terminating:
			return 0
		case p.Serving:
			return 1
		case p.Terminating:
			return 2
		}
		return 3
	}
	slices.SortFunc(pods, func(a, b Pod) int {
		return cmp.Or(strings.Compare(a.Address, b.Address), rank(a)-rank(b), strings.Compare(a.UID, b.UID), strings.Compare(a.Name, b.Name))
	})
	pods = slices.CompactFunc(pods, func(a, b Pod) bool { return a.Address == b.Address })
	slices.SortStableFunc(pods, func(a, b Pod) int { return strings.Compare(a.Name, b.Name) })
	return pods
}

// choosePort returns a function that gives the port number of a slice's pods, or 0 if they lack the port. Slices differ while a rollout
// changes the number behind a name.
func choosePort(all []slice, wanted string) (func(slice) uint16, error) {
	if number, err := strconv.ParseUint(wanted, 10, 16); err == nil {
		return func(slice) uint16 { return uint16(number) }, nil
	}
	var names, described []string
	hasPods := false
	for _, s := range all {
		hasPods = hasPods || len(s.Endpoints) > 0
		for _, p := range s.Ports {
			if p.isTCP() && !slices.Contains(names, p.Name) {
				names, described = append(names, p.Name), append(described, strings.TrimSpace(fmt.Sprintf("%s %d", p.Name, p.Port)))
			}
		}
	}
	switch {
	case !hasPods, wanted != "" && slices.Contains(names, wanted):
	case len(names) == 0:
		return nil, errors.New("the Service has no TCP port: set kubernetes.port to the pods' port number")
	case wanted != "":
		return nil, fmt.Errorf("the Service has no TCP port named %s: set kubernetes.port to a name or a number from %s", wanted, strings.Join(described, ", "))
	case len(names) > 1:
		return nil, fmt.Errorf("the Service has several ports: set kubernetes.port to a name or a number from %s", strings.Join(described, ", "))
	default:
		wanted = names[0]
	}
	return func(s slice) uint16 {
		if i := slices.IndexFunc(s.Ports, func(p port) bool { return p.isTCP() && p.Name == wanted }); i >= 0 {
			return s.Ports[i].Port
		}
		return 0
	}, nil
}

func (p port) isTCP() bool { return p.Protocol == "" || p.Protocol == "TCP" }
