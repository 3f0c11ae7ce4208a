package docker

import (
	"context"
	"net/netip"
	"slices"
)

// A rootless Docker Engine runs in its own network namespace. Its host network is that namespace, and its bridges are inside it too. Only
// published ports can be reached from outside.

const (
	rootlessHost   = "the Docker Engine is rootless, so --network host is not this host's network: publish the port instead, as with -p 1883:1883"
	rootlessInside = "the Docker Engine is rootless, so this container's networks are reachable only from other containers: publish the port, as with -p 1883:1883"
)

// isRootless asks the Engine. If it does not answer, or a proxy refuses the request, the result is false. Podman's host network is always
// that of the host.
func (e *engine) isRootless(ctx context.Context) bool {
	if e.podman {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var info struct{ SecurityOptions []string }
	err := e.decode(ctx, "/info", nil, maxDetails, &info)
	return err == nil && slices.Contains(info.SecurityOptions, "name=rootless")
}

// rootlessWarnings returns why others do not reach the endpoints of a container of a rootless Engine, if that is so.
func (k *inspected) rootlessWarnings(c Container) []string {
	if c.OnHost {
		return []string{rootlessHost}
	}
	networks := k.details.NetworkSettings.Networks
	if k.target != nil {
		networks = k.target.NetworkSettings.Networks
	}
	for _, o := range c.Endpoints {
		at, err := netip.ParseAddrPort(o.Addr)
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
