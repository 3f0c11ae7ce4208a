package nginx

import (
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// useLoopback is the remedy for a Unix socket. If its server is an nginx site, that site must go on seeing the addresses of the clients.
const useLoopback = "make that server listen on a loopback address, and replace unix: with that address in any set_real_ip_from that it has"

// target is what a proxy_pass or grpc_pass points to: an upstream block, or a single address. It becomes an mqedge upstream together with
// the settings around that directive, such as proxy_connect_timeout.
type target struct {
	name            string
	from            *directive
	isUpstreamBlock bool
	label           string // The upstream name to use for a single address, or "".
	endpoints       []configs.Endpoint
	dns             *configs.DNS                        // nil without DNS discovery.
	endpointLines   []*directive                        // The directive of each endpoint, by index.
	balancing       map[availableVars]convert.Balancing // See balancingFor.
	passive         configs.Passive
}

// targetOf returns the target of a directive, or nil and the reason why it cannot be imported.
func (im *importer) targetOf(pass *directive, to string) (*target, string) {
	name := convert.Quote(pass.name)
	switch {
	case strings.Contains(to, "$"):
		return nil, name + " depends on the variable in " + convert.Quote(to) + ", which mqedge does not support"
	case strings.HasPrefix(to, "unix:"):
		return nil, name + " points to a Unix socket, which mqedge does not support: " + useLoopback
	}
	if u := im.upstreamBlocks[to]; u != nil {
		if im.targets[u] == nil {
			im.targets[u] = im.upstream(u)
		}
		pass.upstreams = append(pass.upstreams, u)
		t := im.targets[u]
		if len(t.endpoints) == 0 && t.dns == nil {
			return nil, "upstream " + convert.Quote(to) + " has no server that can be imported"
		}
		return t, ""
	}
	address, ok := convert.Address(to)
	if !ok {
		return nil, name + " points to " + convert.Quote(to) + ", which is neither an upstream nor host:port"
	}
	endpoint := configs.DefaultEndpoint()
	endpoint.Address = address
	t := &target{
		name: to, from: pass, endpoints: []configs.Endpoint{endpoint}, endpointLines: []*directive{pass},
		passive: nginxPassive(),
	}
	if pass.hadVariables {
		im.resolveAtRunTime(pass, t)
	}
	return t, ""
}

// nginxPassive returns nginx's default max_fails and fail_timeout. They are computed once, because a file may have thousands of endpoints.
var nginxPassive = sync.OnceValue(func() configs.Passive {
	p := configs.DefaultUpstream().Health.Passive
	p.MaxFails = 1
	p.FailTimeout = 10 * time.Second
	return p
})

// upstream reads an upstream block.
func (im *importer) upstream(u *directive) *target {
	t := &target{name: u.args[0], from: u, isUpstreamBlock: true, balancing: map[availableVars]convert.Balancing{}}
	var passives []configs.Passive
	indexByAddress := map[string]int{}
	dnsPassive := nginxPassive()
	for _, s := range u.named("server") {
		if t.dns == nil {
			if t.dns, dnsPassive = im.dnsDiscovery(s); t.dns != nil {
				continue
			}
		}
		endpoint, passive, ok := im.endpoint(s)
		if !ok {
			continue
		}
		if i, is := indexByAddress[convert.SameAddress(endpoint.Address)]; is {
			im.Detail(s.place(), "%s duplicates the server on line %d, so their weights are added together",
				endpoint.Address, t.endpointLines[i].line)
			t.endpoints[i].Weight = min(t.endpoints[i].Weight+endpoint.Weight, maxWeight)
			continue
		}
		indexByAddress[convert.SameAddress(endpoint.Address)] = len(t.endpoints)
		t.endpoints, t.endpointLines, passives = append(t.endpoints, endpoint), append(t.endpointLines, s), append(passives, passive)
	}
	if t.passive = im.commonPassive(t, passives); passives == nil {
		t.passive = dnsPassive
	}
	return t
}

// commonPassive returns the most frequent passive health settings among the endpoints, because mqedge has one setting per upstream.
func (im *importer) commonPassive(t *target, passives []configs.Passive) configs.Passive {
	count, best := map[configs.Passive]int{}, nginxPassive()
	for _, p := range passives {
		count[p]++
		if count[p] > count[best] {
			best = p
		}
	}
	for i, p := range passives {
		if p != best {
			im.note(t.endpointLines[i], "max_fails=%d fail_timeout=%s differs from the other servers, and mqedge has one setting for the whole "+
				"upstream: max_fails %d and fail_timeout %s",
				p.MaxFails, p.FailTimeout, best.MaxFails, best.FailTimeout)
		}
	}
	return best
}

const maxWeight = 65535

// serviceOf returns the name for SRV records, from service=NAME after a host, or "".
func serviceOf(args []string) string {
	for _, option := range args[1:] {
		service, ok := strings.CutPrefix(option, "service=")
		switch {
		case !ok || service == "":
		case strings.HasPrefix(service, "_"):
			return service + "." + args[0]
		default:
			return "_" + service + "._tcp." + args[0]
		}
	}
	return ""
}

func (im *importer) endpoint(s *directive) (e configs.Endpoint, p configs.Passive, ok bool) {
	if len(s.args) == 0 {
		im.noteStricter(s, "left out, because it has no address")
		return e, p, false
	}
	text := s.args[0]
	if strings.HasPrefix(text, "unix:") {
		im.noteStricter(s, "left out, because mqedge does not connect to Unix sockets: %s", useLoopback)
		return e, p, false
	}
	e, p = configs.DefaultEndpoint(), nginxPassive()
	if name := serviceOf(s.args); name != "" {
		im.noteStricter(s, "left out, because mqedge resolves only one DNS name per upstream: add the servers of %s to endpoints",
			convert.Quote(name))
		return e, p, false
	}
	if s.parent.section() == inHTTP {
		const secure = false // In an upstream block, the default port is 80 even with TLS.
		text = withPort(text, secure)
	}
	if e.Address, ok = convert.Address(text); !ok {
		im.noteStricter(s, "left out, because %s is not host:port", convert.Quote(text))
		return e, p, false
	}
	for _, option := range s.args[1:] {
		key, value, _ := strings.Cut(option, "=")
		n, isNumber := convert.Number(value)
		if key == "max_conns" {
			n, isNumber = convert.Count(value)
		}
		switch key {
		case "weight", "max_fails", "max_conns":
			if !isNumber || key == "weight" && n == 0 {
				s.risk("%s is not understood, so this setting is lost", convert.Quote(option))
				continue
			}
			switch key {
			case "weight":
				if n > maxWeight {
					im.note(s, "weight=%d exceeds mqedge's maximum, so it is lowered to %d", n, maxWeight)
				}
				e.Weight = min(n, maxWeight)
			case "max_fails":
				p.MaxFails = n
			default:
				e.MaxConnections = n
			}
		case "fail_timeout":
			if t, ok := parseTime(value); ok && t > 0 {
				p.FailTimeout = t
			} else {
				im.note(s, "%s is not a duration that mqedge accepts, so %s is used instead", convert.Quote(option), p.FailTimeout)
			}
		case "backup":
			e.Backup = true
		case "resolve":
			host, port, _ := net.SplitHostPort(e.Address)
			if _, err := netip.ParseAddr(host); err == nil {
				continue // There is nothing to resolve.
			}
			im.note(s, "despite resolve, this name becomes a single endpoint, because only one name per upstream can be expanded; to get "+
				"an endpoint for each of its addresses, use dns: {name: %s, port: %s} for it instead", host, port)
		case "route":
			im.note(s, "%s is skipped, because mqedge has no sticky routes", convert.Quote(option))
		case "down", "drain":
			im.note(s, "left out, because it is marked down or drain: "+
				"add it to endpoints when it is back (`mqedge drain` takes an endpoint out of service at runtime)")
			return e, p, false
		case "slow_start":
			im.noteLost(s, "slow_start",
				"%s is skipped, because mqedge's slow start limits the connection rate instead of the weight: "+
					"set it in the upstream, such as slow_start: {connects_per_second: 50, for: 30s}", convert.Quote(option))
		default:
			s.risk("the importer does not know the parameter %s, and it may keep clients away from this endpoint", convert.Quote(option))
		}
	}
	return e, p, true
}

var oneVariable = regexp.MustCompile(`^\$(?:\{(\w+)\}|(\w+))$`)

// variable returns the name if a text consists of one variable, or else "". The name is in lower case, because nginx ignores its case.
func variable(text string) string {
	m := oneVariable.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return strings.ToLower(m[1] + m[2])
}
