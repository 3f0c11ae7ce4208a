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

// announcedPorts checks which programs listen at the announced endpoints: it may be another one than intended.
func announcedPorts(s subject) []Finding {
	var out []Finding
	unasked := Finding{Severity: Note, What: "programs other than EMQX listen on announced ports, and were not checked"}
	nobody := Finding{Severity: Note, What: "nothing listens on some announced ports yet", Why: "These endpoints are announced once their health check succeeds."}
	elsewhere := Finding{
		Severity: Note, What: "some announced addresses are not this host's",
		Why: `That is right behind NAT, or for nodes on other hosts. But if this host has a new address, or the file comes from another host, ` +
			`the nodes here get no clients. Then correct each address and node name. A port alone, such as ":1883", is announced with this host's gossip address.`,
	}
	for i, e := range s.needs.announced {
		if !e.isLocal(s.host) {
			elsewhere.Details = append(elsewhere.Details, e.address+"  "+e.key)
			continue
		}
		ip := s.host.announcedAddress(s.config.Gossip, e)
		holder, found := s.host.listener(e.port, ip)
		err, asked := s.host.Endpoints[e.key]
		line := fmt.Sprintf("%-5d  %s", e.port, e.key)
		switch {
		case !found && asked && err != nil:
			nobody.Details = append(nobody.Details, line)
		case !found:
		case !receives(ip, holder):
			out = append(out, s.host.unreachable(e, holder))
		case asked && answers(err):
			if other, found := s.host.dashboard(s.config.Gossip.Announce[i].Check, ip); found && !sameServer(holder, other) {
				f := s.host.wrongProgram(e, holder, fmt.Sprintf("the health check goes to %s, on port %d", s.host.holder(other), other.Local.Port()))
				f.Severity = Warning // it may be a proxy in front of that one
				out = append(out, f)
			}
		case asked:
			out = append(out, s.host.wrongProgram(e, holder, survey.Cause(err)))
		case !s.host.ofEMQX(holder):
			unasked.Details = append(unasked.Details, fmt.Sprintf("%s: %s", line, s.host.holder(holder)))
		}
	}
	for _, f := range []Finding{elsewhere, unasked, nobody} {
		if len(f.Details) > 0 {
			out = append(out, f)
		}
	}
	return out
}

// wrongProgram is the finding that the program with the port does not pass the check.
func (h *Host) wrongProgram(e endpoint, holder Socket, why string) Finding {
	return Finding{
		Severity: Error, What: fmt.Sprintf("%s: %s uses port %d, and does not pass the health check", e.key, h.holder(holder), e.port),
		Why: fmt.Sprintf("It listens on %s: %s. If the endpoint should be another program, stop this one or choose another port for the endpoint. Otherwise correct the endpoint's check and send_proxy settings.",
			holder.Local, why),
		Commands: []string{fmt.Sprintf("ss -tlnp 'sport = :%d'", e.port)},
	}
}

// unreachable is the finding that an endpoint does not listen on the announced address.
func (h *Host) unreachable(e endpoint, holder Socket) Finding {
	return Finding{
		Severity: Error, What: fmt.Sprintf("%s: other hosts cannot reach port %d", e.key, e.port),
		Why: fmt.Sprintf("%s listens only on %s, but another address of this host is announced. Configure it to listen on 0.0.0.0:%d.", h.holder(holder), holder.Local, e.port),
	}
}

// answers reports whether an endpoint works, even if it is draining.
func answers(err error) bool {
	_, drains := errors.AsType[balancer.Draining](err)
	return err == nil || drains
}

func (h *Host) ofEMQX(s Socket) bool {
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

// dashboard returns the socket that a check of type emqx connects to, which is not that of the endpoint.
func (h *Host) dashboard(check configs.Active, ip netip.Addr) (Socket, bool) {
	if check.Type != "emqx" {
		return Socket{}, false
	}
	return h.listener(cmp.Or(check.Port, 18083), ip)
}

// announcedAddress returns the address that others use for an endpoint on this host. It is unspecified if it is not known yet.
func (h *Host) announcedAddress(c *configs.Gossip, e endpoint) netip.Addr {
	advertised, _, err := net.SplitHostPort(c.Advertise)
	if err != nil {
		advertised = c.Advertise
	}
	announced, _, _ := net.SplitHostPort(e.address)
	for _, host := range []string{announced, advertised} {
		if ip, err := netip.ParseAddr(host); err == nil && h.has(ip) {
			return ip.Unmap()
		}
	}
	bind, _ := netip.ParseAddrPort(c.Bind) // it was checked
	return bind.Addr().Unmap()
}

// receives reports whether a socket receives connections to an announced address.
func receives(ip netip.Addr, s Socket) bool {
	if ip.IsUnspecified() {
		return !s.Local.Addr().IsLoopback()
	}
	return collide(ip, s.Local.Addr())
}

// listener returns the socket that listens on a port, preferably one that receives connections to the announced address.
func (h *Host) listener(port int, ip netip.Addr) (holder Socket, found bool) {
	for _, s := range h.Sockets {
		if s.Listen && int(s.Local.Port()) == port && (!found || receives(ip, s) && !receives(ip, holder)) {
			holder, found = s, true
		}
	}
	return holder, found
}

// checkAddress returns the address at which this host checks an endpoint that it announces.
func (h *Host) checkAddress(c *configs.Gossip, e endpoint, check configs.Active) string {
	ip := h.announcedAddress(c, e)
	if holder, found := h.listener(e.port, ip); found && ip.IsUnspecified() {
		ip = holder.Local.Addr()
	}
	if ip.IsUnspecified() {
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.AddrPortFrom(ip, uint16(cmp.Or(check.Port, e.port))).String()
}

// announcedProber returns the check of an announced endpoint, or nil if it has none.
func announcedProber(a configs.Announcement, clientID string) balancer.Prober {
	e := announce.Endpoint{Check: announce.Check{
		Type: a.Check.Type, Path: a.Check.Path, Username: a.Check.Username, Password: a.Check.Password, Authorization: a.Check.Authorization,
	}}
	e.Facts = map[string]string{announce.FactSendProxy: a.SendProxy}
	if a.Check.Port != 0 {
		e.Check.Addr = fmt.Sprintf(":%d", a.Check.Port)
	}
	return e.Prober(clientID)
}
