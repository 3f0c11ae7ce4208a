package doctor

import (
	"fmt"
	"net/netip"
)

func (h *Host) setSocketContainers() {
	for i, s := range h.Sockets {
		p, _ := h.process(s.PID)
		switch {
		case p.Container != "":
			h.Sockets[i].Container = h.containerName(p.Container)
		case s.Listen && h.Engine != nil: // Docker itself listens on published ports
			h.Sockets[i].Container = h.Engine.Publishers[s.Local]
		}
	}
}

// containerName returns the name, or the short id, as in docker ps, if the Engine was not asked.
func (h *Host) containerName(id string) string {
	if h.Engine != nil && h.Engine.Names[id] != "" {
		return h.Engine.Names[id]
	}
	return id[:12]
}

// describeOwner names the process or container that has a socket.
func (h *Host) describeOwner(s Socket) string {
	p, known := h.process(s.PID)
	switch {
	case known && s.Container != "":
		return fmt.Sprintf("%s in container %s", p, s.Container)
	case known:
		return p.String()
	case s.Container != "":
		return "container " + s.Container
	}
	return "another user's process (run doctor as root to see which)"
}

// bindsConflict reports whether binding the same port on both addresses would fail. [::] counts as dual-stack, which is Linux's default.
func bindsConflict(a, b netip.Addr) bool {
	a, b = a.Unmap(), b.Unmap()
	switch {
	case a == b || a == netip.IPv6Unspecified() || b == netip.IPv6Unspecified():
		return true
	case a.Is4() != b.Is4():
		return false
	}
	return a.IsUnspecified() || b.IsUnspecified()
}
