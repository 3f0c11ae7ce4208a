package docker

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
)

// A rootless Docker Engine has its bridges in a network namespace of its own, where only published ports can be reached from outside.
// Before Docker 29.5, that namespace is also what it calls the host network.

const (
	rootlessHost   = "the Docker Engine is rootless, so --network host is not this host's network: publish the port instead, as with -p 1883:1883"
	rootlessInside = "the Docker Engine is rootless, so this container's networks are reachable only from other containers: publish the port, as with -p 1883:1883"
)

// isolation says which networks of an Engine cannot be reached from its host.
type isolation struct {
	bridges     bool
	hostNetwork bool
}

// readIsolation asks the Engine. If it does not answer, or a proxy refuses the request, no network counts as isolated. Podman's host network
// is always that of the host.
func (e *engine) readIsolation(ctx context.Context) isolation {
	if e.podman {
		return isolation{}
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var info struct {
		SecurityOptions []string
		ServerVersion   string
	}
	err := e.decode(ctx, "/info", nil, maxDetailsSize, &info)
	rootless := err == nil && slices.Contains(info.SecurityOptions, "name=rootless")
	return isolation{bridges: rootless, hostNetwork: rootless && !sharesHostNetwork(info.ServerVersion)}
}

// sharesHostNetwork reports whether a version of Docker is known to give rootless containers the real host network (moby/moby#47103).
func sharesHostNetwork(version string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	return slices.Compare([]int{major, minor}, []int{29, 5}) >= 0
}

// rootlessWarnings returns a warning if a rootless Engine makes the container's endpoints unreachable for edges.
func (k *knownContainer) rootlessWarnings(c Container, isolated isolation) []string {
	if c.OnHost && isolated.hostNetwork {
		return []string{rootlessHost}
	}
	if c.OnHost || !isolated.bridges {
		return nil
	}
	networks := k.details.NetworkSettings.Networks
	if k.networkOwner != nil {
		networks = k.networkOwner.NetworkSettings.Networks
	}
	for _, e := range c.Endpoints {
		at, err := netip.ParseAddrPort(e.Addr)
		if err != nil {
			continue
		}
		for _, n := range networks {
			if ip := at.Addr().String(); ip == n.IPAddress || ip == n.GlobalIPv6Address {
				return []string{rootlessInside}
			}
		}
	}
	return nil
}
