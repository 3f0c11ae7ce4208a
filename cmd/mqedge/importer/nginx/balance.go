package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// balancingFor returns how a target balances the clients of a listener. Thousands of server blocks may share it, so the result is cached.
func (im *importer) balancingFor(t *target, vars availableVars) convert.Balancing {
	if !t.isUpstreamBlock {
		return convert.Balancing{Method: "round_robin"}
	}
	if _, read := t.balancing[vars]; !read {
		t.balancing[vars] = im.balancing(t.from, vars)
	}
	return t.balancing[vars]
}

// balancing reads how an upstream chooses an endpoint. If it has several methods, nginx warns and uses the last one.
func (im *importer) balancing(u *directive, vars availableVars) convert.Balancing {
	b, method := convert.Balancing{Method: "round_robin"}, &directive{}
	for _, d := range u.block {
		switch d.name {
		case "least_conn", "least_time", "random", "hash", "ip_hash":
			b.Method, method = "least_conn", d // With a hash, this is the fallback if mqedge cannot use the key.
		case "sticky":
			b.Affinities = append(b.Affinities, convert.Affinity{At: d.place(), Value: "cookie or route", Table: true})
		}
	}
	switch d := method; d.name {
	case "least_time":
		im.noteLost(d, "least_time",
			"mqedge does not balance by response time, so least_conn is used instead")
	case "random":
		b.Method = "random_two"
		if len(d.args) == 0 || d.args[0] != "two" {
			im.Detail(d.place(), "imported as random_two, which picks the less loaded of two random endpoints and balances at least as evenly")
		} else if len(d.args) > 1 && d.args[1] != "least_conn" {
			im.note(d, "%s is skipped, because random_two always picks the endpoint with fewer connections", convert.Quote(d.args[1]))
		}
	case "ip_hash": // It ignores the last byte of an IPv4 address.
		b.Affinities = append(b.Affinities, convert.Affinity{At: d.place(), Value: "network", Key: "source_net"})
	case "hash":
		if len(d.args) == 0 {
			im.note(d, "skipped, because it has no key to hash on")
			break
		}
		key, whyEmpty := vars.stripEmptyVariables(d.args[0])
		if key == "" && whyEmpty != "" {
			b.Method = "round_robin"
			im.note(d, "%s, so nginx never hashes the clients of such a server, but uses round robin; the import does the same", whyEmpty)
			break
		}
		if whyEmpty != "" {
			im.note(d, "%s, so it is never part of the key for such a server", whyEmpty)
		}
		b.Affinities = append(b.Affinities, im.hash(d, key))
	}
	return b
}

// hash reads the key of a hash. It ignores literal text and variables that do not depend on the client.
func (im *importer) hash(d *directive, key string) convert.Affinity {
	a := convert.Affinity{At: d.place(), Value: key}
	varying := slices.DeleteFunc(anyVariable.FindAllString(a.Value, -1), func(v string) bool {
		return slices.Contains([]string{"server_addr", "server_port", "server_name", "hostname", "protocol", "scheme"}, variable(v))
	})
	if len(varying) == 0 {
		a.Key = convert.Constant
		return a
	}
	switch name := variable(strings.Join(varying, "")); name {
	case "remote_addr", "binary_remote_addr", "proxy_protocol_addr", "realip_remote_addr":
		a.Key = "source_ip"
	case "ssl_server_name", "ssl_preread_server_name", "proxy_protocol_tlv_authority":
		a.Key = "sni"
	case "mqtt_preread_clientid":
		a.Key = "client_id"
	case "mqtt_preread_username":
		a.Key = "username"
	default:
		if header, ok := strings.CutPrefix(name, "http_"); ok && !strings.HasPrefix(header, "grpc_") {
			a.Header = strings.ReplaceAll(strings.ToLower(header), "_", "-")
		} else if a.Key = im.guessNjsKey(name); a.Key != "" {
			a.Guessed = true
			im.note(d, "the script seems to read the %s, which mqedge takes from CONNECT itself", a.Key)
		}
	}
	return a
}

// guessNjsKey guesses the meaning of a js_set variable from its name and that of its function.
func (im *importer) guessNjsKey(name string) string {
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
