package haproxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// balance reads the balancing policy of a backend, and the values by which clients stick to a server.
func (im *importer) balance(b *section, l *configs.Listener, u *configs.Upstream) {
	how := convert.Balancing{Method: "least_conn", Affinities: stickyRules(b)}
	if !b.hasOption("allbackups") {
		how.OneBackup = &b.head.at // HAProxy uses only the first working backup. The position is for a note about that.
	}
	line := b.last("balance")
	switch policy, _, _ := strings.Cut(line.arg(1), "("); policy {
	case "", "roundrobin", "static-rr":
		how.Method = "round_robin"
	case "leastconn":
	case "first":
		how.Method = "first"
		if slices.ContainsFunc(b.ownLines("server"), hasID) {
			im.noteStricter(line,
				"HAProxy takes the servers in the order of their ids, and mqedge in that of endpoints: sort them if they differ")
		}
	case "random":
		how.Method = "random_two"
	default:
		value := line.arg(1)
		switch policy {
		case "source":
			value = "src"
		case "hash":
			value = line.hashedExpression()
		}
		a := affinity(line, value)
		factor, _ := convert.Number(b.last("hash-balance-factor").arg(1))
		a.Bounded = factor > 0 && b.last("hash-type").arg(1) == "consistent" // The map-based hash ignores the factor.
		how.Affinities = append(how.Affinities, a)
	}
	im.Balance(how, l, u)
}

func hasID(server *line) bool { return slices.Contains(server.from(3), "id") }

// stickyRules returns the rules that take precedence over balance. Their conditions are ignored, which only keeps more clients together.
func stickyRules(b *section) (all []convert.Affinity) {
	for _, line := range b.ownLines("stick") {
		a := affinity(line, line.hashedExpression())
		a.Table = true
		all = append(all, a)
	}
	for _, name := range []string{"cookie", "appsession"} {
		if line := b.last(name); line != nil && b.http() {
			all = append(all, convert.Affinity{At: line.at, Value: "cookie", Table: true})
		}
	}
	return all
}

var (
	headerSample   = regexp.MustCompile(`^(?:req\.)?f?hdr\(([a-z0-9._-]+)\)$`)
	constantSample = regexp.MustCompile(`^((fc_)?dst(_port)?|[fb]e_(id|name)|so_id|always_(true|false)|(int|str|bool|ipv4|ipv6)\([^)]*\))(,|$)`)
	// networkSample matches src with a mask of at least /24 (/64 for IPv6). Hashing on source_net keeps each such network together.
	networkSample = regexp.MustCompile(`^(fc_)?src,ipmask\((2[4-9]|3[01]|255\.255\.255\.\d+)(,(6[4-9]|[7-9]\d|1\d\d))?\)$`)
	// plainKeySample matches the expressions whose value is a hash key itself, such as a client id, and is not derived from one.
	plainKeySample = regexp.MustCompile(`^[^,]+$|sni,lower$|mqtt_field_value\([^)]*\)$`)
)

// affinity describes a line that keeps together the clients for which an expression has the same value.
func affinity(l *line, expression string) convert.Affinity {
	a, e := convert.Affinity{At: l.at, Value: expression}, strings.ToLower(expression)
	switch header := headerSample.FindStringSubmatch(e); {
	case header != nil && !strings.HasPrefix(header[1], "grpc-"):
		a.Header = header[1]
	case constantSample.MatchString(e):
		a.Key = convert.Constant
	case networkSample.MatchString(e):
		a.Key = "source_net"
	default:
		a.Key, a.Derived = configKeyOf(e), !plainKeySample.MatchString(e)
	}
	return a
}

// configKeyOf returns mqedge's name for what an expression reads, such as sni, or "".
func configKeyOf(expression string) string {
	e := strings.ToLower(strings.ReplaceAll(expression, " ", ""))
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
