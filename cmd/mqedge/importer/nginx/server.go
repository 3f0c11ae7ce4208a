package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// nginxDefault is the YAML comment for a value that the import writes because it is nginx's default, although the file does not set it.
const nginxDefault = "nginx's default"

// sectionComment is the key of the YAML comment for a whole listener or upstream.
const sectionComment = ""

// server imports a server block of stream {}, and then audits the block for directives that were not translated.
//
// The listen directives of a server share a listener if they differ only in their address. Such a group is called a kind. For example, this
// server has two kinds, and so becomes two listeners:
//
//	listen 1883;
//	listen 1884;
//	listen 8883 ssl;
//
// The destinations are worked out for each kind, because a variable in proxy_pass can depend on the listen directive. For example,
// $ssl_server_name is empty without ssl. If the destination depends on $server_port, each port gets its own listener.
func (im *importer) server(s *directive) {
	listens := im.parseListens(s)
	to, reasons := map[availableVars][]destination{}, map[availableVars]string{}
	found, dependsOnIPv4Form := false, im.comparesAddressText(s) // To a map, 10.0.0.1 and ::ffff:10.0.0.1 differ.
	for i, l := range listens {
		if dependsOnIPv4Form {
			listens[i].ipv4 = im.ipv4FormAt(l)
		}
		vars := im.varsAt(s, listens[i])
		if _, known := to[vars]; !known {
			to[vars], reasons[vars] = im.destinations(s, vars)
		}
		found = found || to[vars] != nil
	}
	if len(listens) == 0 {
		im.noteStricter(s, "left out, because it has no listen directive that mqedge supports")
		return
	}
	if !found {
		im.noteStricter(s, "left out, because %s", reasons[im.varsAt(s, listens[0])])
		return
	}
	if !slices.ContainsFunc(listens, func(l listen) bool { return l.ssl }) {
		for _, d := range s.named("ssl_certificate") {
			im.note(d, "skipped, because no listen directive has ssl, so nginx does not terminate TLS here; if it should, set "+
				"tls.certificates")
		}
	}
	for _, kind := range convert.Kinds(listens, sameKind) {
		switch vars := im.varsAt(s, kind[0]); {
		case to[vars] == nil:
			im.noteStricter(kind[0].from, "left out, because %s", reasons[vars])
		case slices.ContainsFunc(to[vars], func(d destination) bool { return d.port != 0 }):
			for _, onePort := range convert.Kinds(byPort(kind), sameKind) {
				im.listener(s, to[vars], onePort)
			}
		default:
			im.listener(s, to[vars], kind)
		}
	}
	im.audit(s, []*directive{s})
}

// listener adds the listener for one kind of listen directives of the server s, together with the upstreams for its destinations. If the
// listener cannot be imported, a note says why.
func (im *importer) listener(s *directive, to []destination, kind []listen) {
	l, from := configs.DefaultListener(), kind[0].from
	comments := map[string]string{sectionComment: im.Origin(from.place())}
	if kind[0].ssl {
		tls, why := im.tls(s, comments)
		if tls == nil {
			im.noteStricter(from, "left out, because %s", why)
			return
		}
		l.TLS = tls
		l.HandshakeTimeout = im.orDefault(s, "ssl_handshake_timeout", time.Minute, ".handshake_timeout", comments)
	}
	if l.Bind = im.reserveBinds(kind); l.Bind == nil {
		return
	}
	if why := im.importAccess(s, kind[0], &l, comments); why != "" {
		im.noteStricter(from, "left out, because %s", why)
		return
	}
	l.TCP.SetKeepAlive(kind[0].keepalive)
	im.importCertIdentity(s, &l)

	to = forPort(to, kind[0].port)
	var why string
	l.Protocol, why = im.protocolOf(s, to, &l)
	im.NoteProtocol(from.place(), why, comments)
	l.IdleTimeout = im.orDefault(s, "proxy_timeout", 10*time.Minute, ".idle_timeout", comments)
	if l.Protocol != "tcp" {
		comments[".idle_timeout"] = strings.TrimPrefix(comments[".idle_timeout"]+", for clients without keepalive", ", ")
	}
	if im.setRoutes(s, to, &l); l.Upstream == "" && l.Routes == nil {
		im.noteStricter(from, "left out, because it has no upstream that can be imported")
		return
	}
	im.keepIPv6Only(kind, &l)
	im.noteBindOverlap(&l, s)
	if l.Protocol == "mqtt_ws" {
		im.LoseCompression(&l)
	}
	im.AddListener(&l, comments)
	im.limitsOf[&l] = im.zoneLimits[s]
}

// orDefault returns the duration that the directive name sets for the block s. If there is no such directive, it returns fallback, which is
// nginx's default. It then also adds a comment for the key at, such as ".idle_timeout", so that the operator sees where the value comes
// from.
func (im *importer) orDefault(s *directive, name string, fallback time.Duration, at string, comments map[string]string) time.Duration {
	value, d := im.duration(s, name, fallback)
	if d == nil {
		comments[at] = nginxDefault
	}
	return value
}

// addStreamUpstream returns the name of the upstream through which the stream server s reaches a target, and adds the upstream if
// necessary. nginx has settings such as proxy_protocol and proxy_connect_timeout in the server, whereas mqedge has them in the upstream.
// So the upstream combines the endpoints of the target with the settings of the server.
func (im *importer) addStreamUpstream(s *directive, t *target, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{sectionComment: im.Origin(t.from.place())}
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	if u.SendProxy = im.sendProxy(s); l.TLS != nil && l.TLS.Identity != "" {
		u.SendProxy = "v2" // Only version 2 of the PROXY header has a field for the identity from the certificate.
	}
	u.ConnectTimeout, _ = im.duration(s, "proxy_connect_timeout", u.ConnectTimeout)
	u.Tries = im.tries(s, "proxy_next_upstream", comments)
	u.SourceAddresses = im.source(s, "proxy_bind")
	u.TCP.KeepAlive = im.probes(s, "proxy_socket_keepalive", u.TCP.KeepAlive)
	if im.flagOn(s, "proxy_ssl", false) {
		u.TLS = im.upstreamTLS(s, s.inherited("proxy_ssl")[0], "proxy_ssl", t)
	}
	return im.upstreamFor(s, t, &u, comments, l)
}

// sendProxy returns the value for send_proxy, which says which version of the PROXY header the endpoints get. "proxy_protocol on" sends
// version 1. Newer versions of nginx select version 2 with "proxy_protocol_version 2", and patched builds with "proxy_protocol v2".
func (im *importer) sendProxy(s *directive) string {
	version, _ := im.literalValue(s, "proxy_protocol_version")
	switch d := im.soleDirective(s, "proxy_protocol"); {
	case d != nil && strings.EqualFold(d.args[0], "v2"):
		return "v2"
	case !im.flagOn(s, "proxy_protocol", false):
		return "off"
	case version == "2":
		return "v2"
	}
	return "v1"
}

// probes returns the idle time after which the kernel sends TCP keepalive probes to an endpoint. The result is 0 if the directive name
// turns the probes off, as in "proxy_socket_keepalive off". Otherwise the result is fallback.
func (im *importer) probes(s *directive, name string, fallback time.Duration) time.Duration {
	if len(s.inherited(name)) > 0 && !im.flagOn(s, name, true) {
		return 0
	}
	return fallback
}

// upstreamFor sets the balancing of u, adds u to the draft, and returns its name. If an earlier block has produced the same upstream, it
// returns that upstream's name instead. For example, two servers with "proxy_pass emqx" share an upstream, but they get separate upstreams
// if only one of the servers has "proxy_protocol on".
func (im *importer) upstreamFor(s *directive, t *target, u *configs.Upstream, comments map[string]string, l *configs.Listener) string {
	im.noteSingleHostName(t)
	im.Balance(im.balancingFor(t, im.varsOfListener(s, l)), l, u)
	plain := *u
	// Sprintf would print these pointers as addresses, so it gets their values separately.
	plain.TLS, plain.ExHook, plain.DNS = nil, nil, nil
	shape := fmt.Sprintf("%+v %+v %+v %+v %v %v", plain, u.TLS, u.ExHook, u.DNS, l.Protocol == "grpc", l.Protocol == "http")
	if t.isUpstreamBlock { // Two upstream blocks stay separate even if they are equal, because each has its own name.
		shape += fmt.Sprintf(" %p", t.from)
	}
	if name, made := im.upstreamNames[shape]; made {
		return name
	}
	name := t.name
	if !t.isUpstreamBlock {
		name = cmp.Or(t.label, convert.UpstreamName(t.addresses()[0], l))
	}
	name = im.AddUpstream(t.from.place(), name, convert.Ports(l.Bind)[0], u, comments)
	im.upstreamNames[shape] = name
	return name
}

// tries returns the value for the key tries, where 0 means all endpoints. next is proxy_next_upstream or grpc_next_upstream. The function
// reads that directive, and the related directives that end in _tries and _timeout.
func (im *importer) tries(s *directive, next string, comments map[string]string) int {
	text, d := im.literalValue(s, next+"_tries")
	n, ok := convert.Number(text)
	if d != nil && !ok {
		d.risk("%s is not a number, so all endpoints are tried", convert.Quote(text))
	}
	if limit := im.soleDirective(s, next+"_timeout"); limit != nil && strings.Trim(limit.args[0], "0smhdwMy") != "" {
		im.note(limit, "mqedge has no time limit for all tries together: connecting can take up to tries times connect_timeout")
	}
	switch {
	case im.never(s, next):
		return 1
	case n == 0:
		comments[".tries"] = "all endpoints, " + nginxDefault
	}
	return n
}

// never reports whether nginx never tries a second endpoint, as with "proxy_next_upstream off".
//
// In stream {}, the directive is on or off. In http {}, it lists the failures after which nginx tries again, as in "grpc_next_upstream
// error timeout http_502". mqedge has no such list: it repeats a gRPC call whenever the call was certainly not processed. So for gRPC, each
// failure other than error and timeout gets a note.
func (im *importer) never(s *directive, next string) bool {
	if s.section() == inStream {
		return !im.flagOn(s, next, true)
	}
	for _, d := range s.inherited(next) {
		if len(d.args) == 1 && d.args[0] == "off" {
			return true
		}
		for _, when := range d.args {
			if when != "error" && when != "timeout" && next == "grpc_next_upstream" {
				im.note(d, "%s is skipped, because mqedge retries a call on another endpoint whenever it is certain that the call was "+
					"not processed, whatever the failure", convert.Quote(when))
			}
		}
	}
	return false
}

// source returns the value for source_addresses, from the directive name, which is proxy_bind or grpc_bind. It returns nil if the kernel is
// to choose the address, and adds a note if the directive cannot be translated.
func (im *importer) source(s *directive, name string) []string {
	binds := s.inherited(name)
	if len(binds) == 0 || len(binds[0].args) == 0 || binds[0].args[0] == "off" {
		return nil
	}
	d := binds[0]
	if slices.Contains(d.args, "transparent") {
		im.noteLost(d, "transparent "+name, "%s", convert.NotTransparent)
		return nil
	}
	if split := im.split(s, d.args[0]); split != nil {
		return split
	}
	address, ok := convert.SourceAddress(d.args[0])
	if !ok {
		im.noteLost(d, "this source address",
			"skipped, because %s is not a usable source address, so the kernel chooses one; to use several addresses, list them "+
				"in source_addresses", convert.Quote(d.args[0]))
		return nil
	}
	return []string{address}
}

// split returns the source addresses among which a split_clients block chooses for the variable name. Operators use such a block to get
// more source ports than one address has:
//
//	split_clients "$remote_addr$remote_port" $source {
//	    50% 10.0.0.2;
//	    *   10.0.0.3;
//	}
//	proxy_bind $source;
//
// The result is nil if no split_clients block sets the variable, or if one of the block's values is not a usable source address.
func (im *importer) split(s *directive, name string) []string {
	for at := s; at != nil; at = at.parent {
		for _, d := range at.named("split_clients") {
			if len(d.args) != 2 || d.args[1] != name {
				continue
			}
			var all []string
			for _, part := range d.block {
				address, ok := convert.SourceAddress(strings.Join(part.args, " "))
				if !ok {
					return nil
				}
				if !slices.Contains(all, address) {
					all = append(all, address)
				}
			}
			return all
		}
	}
	return nil
}
