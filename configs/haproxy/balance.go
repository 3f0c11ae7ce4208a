package haproxy

import (
	"regexp"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// balance reads the balancing policy of a backend, and the key by which clients stick to an endpoint.
func (im *importer) balance(b *section, l *configs.Listener, u *configs.Upstream) {
	u.Balance = "round_robin"
	line := b.last("balance")
	switch policy := line.arg(1); policy {
	case "", "roundrobin", "static-rr":
	case "leastconn":
		u.Balance = "least_conn"
	case "first":
		u.Balance = "least_conn"
		im.note(line, "mqedge cannot fill one server after another, so least_conn is used instead")
	case "source":
		im.hashBy(line, "source_ip", l, u)
	case "random":
		u.Balance = "random_two"
	case "hash":
		key := hashKey(strings.Join(line.words[2:], " "))
		if key == "" {
			u.Balance = "least_conn"
			im.note(line, "mqedge cannot hash on %s, only on client_id, username, source_ip or sni, so least_conn is used instead",
				convert.Quote(strings.Join(line.words[2:], " ")))
		} else {
			im.hashBy(line, key, l, u)
		}
	default:
		if name, ok := strings.CutPrefix(policy, "random("); ok && strings.HasSuffix(name, ")") {
			u.Balance = "random_two"
			break
		}
		u.Balance = "least_conn"
		im.note(line, "mqedge cannot balance by %s, so least_conn is used instead", convert.Quote(policy))
	}
	im.sticky(b, l, u)
}

// hashBy makes clients with the same key use the same endpoint.
func (im *importer) hashBy(line *line, key string, l *configs.Listener, u *configs.Upstream) {
	if (key == "client_id" || key == "username") && l.Protocol == "tcp" {
		im.note(line, "mqedge does not read the %s with protocol tcp, so clients of this listener are hashed on their address", key)
		key = "source_ip"
	}
	if key == "sni" && !l.HasServerNames() {
		im.note(line, "mqedge knows the server name only if it terminates TLS, gets a PROXY header or has sni routes, so clients of this "+
			"listener are hashed on their address")
		key = "source_ip"
	}
	u.Balance, u.HashKey = "hash", key
	im.note(line, "imported as hash_key %s, which gives the same result on every edge without a stick table; clients may move to another "+
		"server once, when you switch to mqedge", key)
}

// sticky reads stick-table and its keys. mqedge hashes by the same key, which needs no table.
func (im *importer) sticky(b *section, l *configs.Listener, u *configs.Upstream) {
	found := false
	for _, kind := range []string{"on", "match", "store-request", "store-response"} {
		for _, line := range b.own("stick", kind) {
			key := hashKey(strings.Join(line.words[2:], " "))
			switch {
			case key == "":
				im.note(line, "skipped, because mqedge has no stick tables; balance: "+
					"hash can only use client_id, username, source_ip or sni")
			case !found:
				found = true
				im.hashBy(line, key, l, u)
			}
		}
	}
}

// balanceCalls reads the balancing policy of a backend for gRPC. Hooks are hashed by client id, other calls by metadata.
func (im *importer) balanceCalls(b *section, u *configs.Upstream) {
	u.Balance = "round_robin"
	line := b.last("balance")
	policy, _, _ := strings.Cut(line.arg(1), "(")
	switch policy {
	case "", "roundrobin", "static-rr":
	case "leastconn", "first":
		u.Balance = "least_conn"
	case "random":
		u.Balance = "random_two"
	default:
		header := headerOf(line)
		switch {
		case u.ExHook != nil:
			u.Balance = "hash"
			im.note(line, "imported as balance: hash, which hashes hook calls on the client id")
		case header != "":
			u.Balance, u.HashMetadata = "hash", header
		default:
			u.Balance = "least_conn"
			im.note(line, "mqedge can hash gRPC calls only on metadata (hdr(NAME) in HAProxy), so least_conn is used instead")
		}
	}
}

var header = regexp.MustCompile(`^hdr\(([A-Za-z0-9._-]+)\)$`)

// headerOf returns the name of the header that calls are hashed by, or "".
func headerOf(l *line) string {
	if m := header.FindStringSubmatch(l.arg(1)); m != nil && !strings.HasPrefix(strings.ToLower(m[1]), "grpc-") {
		return strings.ToLower(m[1])
	}
	return ""
}

// hashKey returns the hash_key for an expression, or "".
func hashKey(expression string) string {
	e := strings.ToLower(strings.ReplaceAll(expression, " ", ""))
	if cut := strings.Index(e, "table"); cut > 0 {
		e = e[:cut]
	}
	first, _, _ := strings.Cut(e, ",")
	switch {
	case strings.Contains(e, "mqtt_field_value(connect,client_identifier)"):
		return "client_id"
	case strings.Contains(e, "mqtt_field_value(connect,username)"):
		return "username"
	case first == "src" || first == "fc_src":
		return "source_ip"
	case first == "ssl_fc_sni" || first == "req.ssl_sni" || first == "req_ssl_sni" || first == "fc_pp_authority":
		return "sni"
	}
	return ""
}
