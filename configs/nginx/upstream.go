package nginx

import (
	"net"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// target is the target of a server, before the server's own settings are applied.
type target struct {
	name      string
	from      *directive
	known     bool   // an upstream, not an address in proxy_pass
	label     string // a name for an address, or ""
	endpoints []configs.Endpoint
	dns       *configs.DNS // nil: none
	places    []*directive // of the endpoints
	balance   string
	hashKey   string
	passive   configs.Passive

	hashMetadata string // for calls: the metadata key to hash by, or ""
}

// targetOf returns the target of a directive, or nil and the reason why it cannot be imported.
func (im *importer) targetOf(pass *directive, to string) (*target, string) {
	name := convert.Quote(pass.name)
	switch {
	case strings.Contains(to, "$"):
		return nil, name + " depends on the variable in " + convert.Quote(to) + ", which mqedge does not support: " +
			"use a separate listener for each destination"
	case strings.HasPrefix(to, "unix:"):
		return nil, name + " points to a Unix socket, which mqedge does not support: make that server listen on TCP"
	}
	if u := im.blocks[to]; u != nil {
		if im.targets[u] == nil {
			im.targets[u] = im.upstream(u, pass.name == "grpc_pass")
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
		name: to, from: pass, endpoints: []configs.Endpoint{endpoint}, places: []*directive{pass},
		balance: "round_robin", hashKey: configs.DefaultUpstream().HashKey, passive: nginxPassive(),
	}
	if pass.computed {
		im.resolveLater(pass, t)
	}
	im.noteName(t)
	return t, ""
}

func nginxPassive() configs.Passive {
	return configs.Passive{MaxFails: 1, FailTimeout: 10 * time.Second}
}

// upstream reads an upstream block. calls means that it is used for gRPC.
func (im *importer) upstream(u *directive, calls bool) *target {
	t := &target{name: u.args[0], from: u, known: true, hashKey: configs.DefaultUpstream().HashKey}
	var judged []configs.Passive
	known := map[string]int{} // indices of endpoints, by address
	ofName := nginxPassive()
	for _, s := range u.named("server") {
		if t.dns == nil {
			if t.dns, ofName = im.discovered(s); t.dns != nil {
				continue
			}
		}
		endpoint, passive, ok := im.endpoint(s)
		if !ok {
			continue
		}
		if i, is := known[convert.SameAddress(endpoint.Address)]; is {
			im.note(s, "%s duplicates the server on line %d, so their weights are added together", endpoint.Address, t.places[i].line)
			t.endpoints[i].Weight = min(t.endpoints[i].Weight+endpoint.Weight, maxWeight)
			continue
		}
		known[convert.SameAddress(endpoint.Address)] = len(t.endpoints)
		t.endpoints, t.places, judged = append(t.endpoints, endpoint), append(t.places, s), append(judged, passive)
	}
	if t.passive = im.passive(t, judged); judged == nil {
		t.passive = ofName
	}
	im.noteName(t)
	im.balance(u, t, calls)
	return t
}

// passive returns the settings of most endpoints of an upstream, since mqedge has the same for all.
func (im *importer) passive(t *target, judged []configs.Passive) configs.Passive {
	count, best := map[configs.Passive]int{}, nginxPassive()
	for _, p := range judged {
		count[p]++
		if count[p] > count[best] {
			best = p
		}
	}
	for i, p := range judged {
		if p != best {
			im.note(t.places[i], "max_fails=%d fail_timeout=%s differs from the other servers, and mqedge has one setting for the whole "+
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
		im.stricter(s, "left out, because it has no address")
		return e, p, false
	}
	text := s.args[0]
	if strings.HasPrefix(text, "unix:") {
		im.stricter(s, "left out, because mqedge does not connect to Unix sockets: make the server listen on TCP")
		return e, p, false
	}
	e, p = configs.DefaultEndpoint(), nginxPassive()
	if name := serviceOf(s.args); name != "" {
		im.stricter(s, "left out, because mqedge resolves only one DNS name per upstream: add the servers of %s to endpoints",
			convert.Quote(name))
		return e, p, false
	}
	if s.parent.section() == inHTTP {
		text = withPort(text, false)
	}
	if e.Address, ok = convert.Address(text); !ok {
		im.stricter(s, "left out, because %s is not host:port", convert.Quote(text))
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
				continue // nothing to resolve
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
			im.note(s, "%s is skipped, because mqedge's slow start limits the connection rate instead of the weight: "+
				"set it in the upstream, such as slow_start: {connects_per_second: 50, for: 30s}", convert.Quote(option))
		default:
			s.risk("the importer does not know the parameter %s, and it may keep clients away from this endpoint", convert.Quote(option))
		}
	}
	return e, p, true
}

// balance reads the balancing policy of an upstream, and the key for hash.
func (im *importer) balance(u *directive, t *target, calls bool) {
	t.balance = "round_robin"
	switch {
	case len(u.named("least_conn")) > 0:
		t.balance = "least_conn"
	case len(u.named("hash")) > 0 && calls:
		im.hashOfCalls(u.named("hash")[0], t)
	case len(u.named("hash")) > 0:
		im.hash(u.named("hash")[0], t)
	case len(u.named("random")) > 0:
		t.balance = "random_two"
		if d := u.named("random")[0]; len(d.args) == 0 || d.args[0] != "two" {
			im.note(d, "imported as random_two, which picks the less loaded of two random endpoints and balances at least as evenly")
		} else if len(d.args) > 1 && d.args[1] != "least_conn" {
			im.note(d, "%s is skipped, because random_two always picks the endpoint with fewer connections", convert.Quote(d.args[1]))
		}
	case len(u.named("least_time")) > 0:
		t.balance = "least_conn"
		im.note(u.named("least_time")[0], "mqedge does not balance by response time, so least_conn is used instead")
	case len(u.named("ip_hash")) > 0:
		t.balance, t.hashKey = "hash", "source_ip"
	}
}

func (im *importer) hash(d *directive, t *target) {
	if len(d.args) == 0 {
		im.note(d, "skipped, because it has no key to hash on")
		return
	}
	t.balance = "hash"
	switch variable(d.args[0]) {
	case "remote_addr", "binary_remote_addr", "proxy_protocol_addr", "realip_remote_addr":
		t.hashKey = "source_ip"
	case "ssl_server_name", "ssl_preread_server_name", "proxy_protocol_tlv_authority":
		t.hashKey = "sni"
	case "mqtt_preread_clientid":
		t.hashKey = "client_id"
	case "mqtt_preread_username":
		t.hashKey = "username"
	default:
		if key := im.scripted(variable(d.args[0])); key != "" {
			t.hashKey = key
			im.note(d, "imported as hash_key %s, because the script seems to read that field and mqedge reads CONNECT itself; clients "+
				"may move to another server once, when you switch to mqedge", key)
			return
		}
		t.balance = "least_conn"
		im.note(d, "mqedge cannot hash on %s, only on client_id, username, source_ip or sni, so least_conn is used instead",
			convert.Quote(d.args[0]))
		return
	}
	im.note(d, "imported as a consistent hash, whose function differs from nginx's, so clients may move to another server once, when you "+
		"switch to mqedge")
}

// scripted guesses the meaning of a js_set variable from its name and that of its function.
func (im *importer) scripted(name string) string {
	for _, d := range im.scripts {
		if len(d.args) < 2 || variable(d.args[0]) != name || name == "" {
			continue
		}
		switch said := strings.ToLower(d.args[0] + d.args[1]); {
		case strings.Contains(said, "client"):
			return "client_id"
		case strings.Contains(said, "user"):
			return "username"
		}
	}
	return ""
}

var oneVariable = regexp.MustCompile(`^\$(?:\{(\w+)\}|(\w+))$`)

// variable returns the name if a text consists of one variable, or else "".
func variable(text string) string {
	m := oneVariable.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return m[1] + m[2]
}
