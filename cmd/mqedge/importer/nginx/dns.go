package nginx

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// dnsDiscovery returns the DNS and passive health settings for an upstream's server line that nginx re-resolves at run time, because it has
// resolve or service=NAME. For any other line, the DNS settings are nil.
func (im *importer) dnsDiscovery(s *directive) (*configs.DNS, configs.Passive) {
	dns := configs.DefaultDNS()
	var others []string
	if len(s.args) == 0 {
		return nil, nginxPassive()
	}
	for _, option := range s.args[1:] {
		if option != "resolve" && !strings.HasPrefix(option, "service=") {
			others = append(others, option)
		}
	}
	address := s.args[0]
	if name := serviceOf(s.args); name != "" {
		const dummyPort = "1" // im.endpoint needs one. The SRV records have the real ports.
		dns.Name, dns.Type, address = name, "srv", net.JoinHostPort(name, dummyPort)
	} else {
		host, port, _ := net.SplitHostPort(address)
		if _, err := netip.ParseAddr(host); err == nil || !slices.Contains(s.args, "resolve") {
			return nil, nginxPassive()
		}
		dns.Name = host
		dns.Port, _ = strconv.Atoi(port)
	}
	static := *s // The other parameters are parsed like those of a static server.
	static.args = append([]string{address}, others...)
	e, passive, ok := im.endpoint(&static)
	s.risks = static.risks
	if !ok {
		return nil, passive
	}
	if e.Address = ""; e != configs.DefaultEndpoint() {
		im.noteLost(s, "weight, max_conns and backup",
			"weight, max_conns and backup are skipped: each resolved address gets the values from its SRV record, or the defaults")
	}
	im.readResolver(s.parent, &dns)
	return &dns, passive
}

// resolveAtRunTime replaces a target's endpoint by DNS discovery. nginx re-resolves the host of a proxy_pass that has variables.
func (im *importer) resolveAtRunTime(pass *directive, t *target) {
	host, port, _ := net.SplitHostPort(t.endpoints[0].Address)
	if _, err := netip.ParseAddr(host); err == nil {
		return
	}
	if pass.parent.inherited("resolver") == nil {
		const text = "there is no resolver here, without which nginx cannot look up %s and refuses all clients; mqedge uses the system's resolver"
		// Without events, the file is only a part of a configuration, and another part may have the resolver.
		if root := serverOf(pass).parent.parent; root != nil && has(root, "events") {
			pass.risk(text, host)
		} else {
			im.note(pass, text, host)
		}
		return
	}
	dns := configs.DefaultDNS()
	dns.Name = host
	dns.Port, _ = strconv.Atoi(port)
	im.readResolver(pass.parent, &dns)
	t.dns, t.endpoints, t.endpointLines = &dns, nil, nil
}

// readResolver reads which DNS server is asked, and how often.
func (im *importer) readResolver(upstream *directive, dns *configs.DNS) {
	for _, d := range upstream.inherited("resolver") {
		d.translated = true
		for _, arg := range d.args {
			if valid, ok := strings.CutPrefix(arg, "valid="); ok {
				if t, ok := parseTime(valid); ok {
					dns.Interval = max(t, time.Second)
				}
				continue
			}
			host, port, err := net.SplitHostPort(arg)
			if err != nil {
				host, port = strings.Trim(arg, "[]"), "53"
			}
			ip, err := netip.ParseAddr(host)
			address, isValid := convert.Address(net.JoinHostPort(ip.String(), port))
			switch {
			case err != nil: // The argument is an option or a host name.
			case !isValid:
				im.note(d, "%s is skipped, because it is not a valid address of a DNS server", convert.Quote(arg))
			case dns.Resolver == "":
				dns.Resolver = address
			default:
				im.note(d, "mqedge queries only one DNS server, so the first one is imported; remove dns.resolver to use the system's "+
					"servers")
			}
		}
	}
}

// noteSingleHostName adds a note if the only endpoint is a host name, which may have several addresses.
func (im *importer) noteSingleHostName(t *target) {
	if len(t.endpoints) != 1 || t.dns != nil {
		return
	}
	host, port, _ := net.SplitHostPort(t.endpoints[0].Address)
	if _, err := netip.ParseAddr(convert.SameHost(host)); err != nil {
		im.note(t.endpointLines[0], "if %s has several addresses, nginx balances over all of them, but mqedge uses the first that accepts the "+
			"connection: to balance, replace the endpoint with dns: {name: %s, port: %s}", host, host, port)
	}
}

// addresses returns host:port for each endpoint, and for the name that DNS discovery resolves.
func (t *target) addresses() []string {
	var all []string
	for _, e := range t.endpoints {
		all = append(all, e.Address)
	}
	if t.dns != nil && t.dns.Type == "a" { // With SRV records, the ports are not known yet.
		all = append(all, net.JoinHostPort(t.dns.Name, strconv.Itoa(t.dns.Port)))
	}
	return all
}
