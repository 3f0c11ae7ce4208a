package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/announce"
)

// announcedPorts checks the endpoints in gossip.announce, which this host offers to the edges. It finds ports on which nothing listens,
// ports on which the wrong program listens, and sockets that other hosts cannot reach.
func announcedPorts(s subject) []Finding {
	var out []Finding
	unprobed := Finding{Severity: Note, What: "programs other than EMQX listen on announced ports, and were not checked"}
	notListening := Finding{
		Severity: Note, What: "nothing listens on some announced ports yet",
		Why: "These endpoints are announced once their health check succeeds.",
	}
	notLocal := Finding{
		Severity: Note, What: "some announced addresses are not this host's",
		Why: `That is right behind NAT, or for nodes on other hosts. But if this host has a new address, or the file comes from another host, ` +
			`the nodes here get no clients. Then correct each address and node name. A port alone, such as ":1883", is announced with this host's gossip address.`,
	}
	for i, e := range s.needs.announced {
		if !e.isLocal(s.host) {
			notLocal.Details = append(notLocal.Details, e.address+"  "+e.key)
			continue
		}
		ip := s.host.announcedAddress(s.config.Gossip, e)
		socket, found := s.host.listeningSocket(e.port, ip)
		probeErr, probed := s.host.Endpoints[e.key]
		line := fmt.Sprintf("%-5d  %s", e.port, e.key)
		switch {
		case !found:
			if probed && probeErr != nil {
				notListening.Details = append(notListening.Details, line)
			}
		case !receives(ip, socket):
			out = append(out, s.host.unreachableFinding(e, socket))
		case probed && isHealthy(probeErr):
			// A check of type emqx probes the dashboard's port, so its success may be due to another program than the announced one.
			if dashboard, found := s.host.dashboardSocket(s.config.Gossip.Announce[i].Check, ip); found && !sameServer(socket, dashboard) {
				why := fmt.Sprintf("the health check goes to %s, on port %d", s.host.describeOwner(dashboard), dashboard.Local.Port())
				f := s.host.wrongProgramFinding(e, socket, why)
				f.Severity = Warning // The program on the announced port may be a proxy in front of the checked node.
				out = append(out, f)
			}
		case probed:
			out = append(out, s.host.wrongProgramFinding(e, socket, survey.Cause(probeErr)))
		case !s.host.ownedByEMQX(socket):
			unprobed.Details = append(unprobed.Details, fmt.Sprintf("%s: %s", line, s.host.describeOwner(socket)))
		}
	}
	for _, f := range []Finding{notLocal, unprobed, notListening} {
		if len(f.Details) > 0 {
			out = append(out, f)
		}
	}
	return out
}

func (h *Host) wrongProgramFinding(e endpoint, socket Socket, why string) Finding {
	return Finding{
		Severity: Error, What: fmt.Sprintf("%s: %s uses port %d, and does not pass the health check", e.key, h.describeOwner(socket), e.port),
		Why: fmt.Sprintf("It listens on %s: %s. If the endpoint should be another program, stop this one or choose another port for the endpoint. Otherwise correct the endpoint's check and send_proxy settings.",
			socket.Local, why),
		Commands: []string{fmt.Sprintf("ss -tlnp 'sport = :%d'", e.port)},
	}
}

func (h *Host) unreachableFinding(e endpoint, socket Socket) Finding {
	return Finding{
		Severity: Error, What: fmt.Sprintf("%s: other hosts cannot reach port %d", e.key, e.port),
		Why: fmt.Sprintf("%s listens only on %s, but another address of this host is announced. Configure it to listen on 0.0.0.0:%d.",
			h.describeOwner(socket), socket.Local, e.port),
	}
}

// isHealthy reports whether the result of a probe shows that the endpoint works, even if it is draining.
func isHealthy(err error) bool {
	_, drains := errors.AsType[balancer.Draining](err)
	return err == nil || drains
}

func (h *Host) ownedByEMQX(s Socket) bool {
	p, known := h.process(s.PID)
	return known && p.isEMQX()
}

// sameServer reports whether two sockets may belong to one server. Docker has a process for each published port.
func sameServer(a, b Socket) bool {
	if a.Container != "" || b.Container != "" {
		return a.Container == b.Container
	}
	return a.PID == b.PID || a.PID == 0 || b.PID == 0
}

// dashboardSocket returns the socket that a check of type emqx probes.
func (h *Host) dashboardSocket(check configs.Active, ip netip.Addr) (Socket, bool) {
	if check.Type != "emqx" {
		return Socket{}, false
	}
	return h.listeningSocket(cmp.Or(check.Port, 18083), ip)
}

// announcedAddress returns the IP address that edges use for an endpoint on this host. It returns a wildcard, such as 0.0.0.0, if the
// configuration does not determine the address.
func (h *Host) announcedAddress(c *configs.Gossip, e endpoint) netip.Addr {
	advertised, _, err := net.SplitHostPort(c.Advertise)
	if err != nil {
		advertised = c.Advertise
	}
	announced, _, _ := net.SplitHostPort(e.address)
	for _, host := range []string{announced, advertised} {
		if ip, err := netip.ParseAddr(host); err == nil && h.hasAddress(ip) {
			return ip.Unmap()
		}
	}
	bind, _ := netip.ParseAddrPort(c.Bind) // Package configs has validated it.
	return bind.Addr().Unmap()
}

// receives reports whether a socket receives connections to an announced address.
func receives(ip netip.Addr, s Socket) bool {
	if ip.IsUnspecified() {
		return !s.Local.Addr().IsLoopback()
	}
	socketCoversIP := bindsConflict(ip, s.Local.Addr()) // The socket is bound to ip, or to a wildcard that includes it.
	return socketCoversIP
}

// listeningSocket returns the socket that listens on a port, preferably one that receives connections to the announced address.
func (h *Host) listeningSocket(port int, ip netip.Addr) (best Socket, found bool) {
	for _, s := range h.Sockets {
		if s.Listen && int(s.Local.Port()) == port && (!found || receives(ip, s) && !receives(ip, best)) {
			best, found = s, true
		}
	}
	return best, found
}

// checkAddress returns the address at which this host checks an endpoint that it announces.
func (h *Host) checkAddress(c *configs.Gossip, e endpoint, check configs.Active) string {
	ip := h.announcedAddress(c, e)
	if socket, found := h.listeningSocket(e.port, ip); found && ip.IsUnspecified() {
		ip = socket.Local.Addr()
	}
	if ip.IsUnspecified() {
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.AddrPortFrom(ip, uint16(cmp.Or(check.Port, e.port))).String()
}

// announcedProber returns the check of an announced endpoint, or nil if it has none.
func announcedProber(a configs.Announcement, clientID string) balancer.Prober {
	e := announce.Endpoint{
		Check: announce.Check{
			Type: a.Check.Type, Path: a.Check.Path, Username: a.Check.Username, Password: a.Check.Password, Authorization: a.Check.Authorization,
		},
		Facts: map[string]string{announce.FactSendProxy: a.SendProxy},
	}
	if a.Check.Port != 0 {
		e.Check.Addr = fmt.Sprintf(":%d", a.Check.Port)
	}
	return e.Prober(clientID)
}
