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

const nginxDefault = "nginx's default"

// server adds a listener for each kind of listen directive of a server.
func (im *importer) server(s *directive) {
	kinds := im.listens(s)
	to, reasons := map[inputs][]destination{}, map[inputs]string{}
	found, byAddressText := false, im.comparesAddressText(s)
	for i, l := range kinds {
		if byAddressText {
			kinds[i].ipv4 = im.formAt(l)
		}
		in := im.inputsOf(s, kinds[i])
		if _, known := to[in]; !known {
			to[in], reasons[in] = im.destinations(s, in)
		}
		found = found || to[in] != nil
	}
	if len(kinds) == 0 {
		im.stricter(s, "left out, because it has no listen directive that mqedge supports")
		return
	}
	if !found {
		im.stricter(s, "left out, because %s", reasons[im.inputsOf(s, kinds[0])])
		return
	}
	if !slices.ContainsFunc(kinds, func(l listen) bool { return l.ssl }) {
		for _, d := range s.named("ssl_certificate") {
			im.note(d, "skipped, because no listen directive has ssl, so nginx does not terminate TLS here; if it should, set "+
				"tls.certificates")
		}
	}
	for _, kind := range convert.Kinds(kinds, sameKind) {
		switch in := im.inputsOf(s, kind[0]); {
		case to[in] == nil:
			im.stricter(kind[0].from, "left out, because %s", reasons[in])
		case slices.ContainsFunc(to[in], func(d destination) bool { return d.port != 0 }):
			for _, onePort := range convert.Kinds(byPort(kind), sameKind) {
				im.listener(s, to[in], onePort)
			}
		default:
			im.listener(s, to[in], kind)
		}
	}
	im.audit(s, []*directive{s})
}

func (im *importer) listener(s *directive, to []destination, kind []listen) {
	l, from := configs.DefaultListener(), kind[0].from
	comments := map[string]string{"": im.Origin(from.place())}
	if kind[0].ssl {
		tls, why := im.tls(s, comments)
		if tls == nil {
			im.stricter(from, "left out, because %s", why)
			return
		}
		l.TLS = tls
		l.HandshakeTimeout = im.orDefault(s, "ssl_handshake_timeout", time.Minute, ".handshake_timeout", comments)
	}
	if l.Bind = im.claim(kind); l.Bind == nil {
		return
	}
	if why := im.access(s, kind[0], &l, comments); why != "" {
		im.stricter(from, "left out, because %s", why)
		return
	}
	l.TCP.SetKeepAlive(kind[0].keepalive)
	im.identity(s, &l)

	to = forPort(to, kind[0].port)
	var why string
	l.Protocol, why = im.protocolOf(s, to, &l)
	im.NoteProtocol(from.place(), why, comments)
	l.IdleTimeout = im.orDefault(s, "proxy_timeout", 10*time.Minute, ".idle_timeout", comments)
	if l.Protocol != "tcp" {
		comments[".idle_timeout"] = strings.TrimPrefix(comments[".idle_timeout"]+", for clients without keepalive", ", ")
	}
	if im.lead(s, to, &l); l.Upstream == "" && l.Routes == nil {
		im.stricter(from, "left out, because it has no upstream that can be imported")
		return
	}
	im.refuseIPv4(kind, &l)
	im.noteOverlap(&l, s)
	im.AddListener(&l, comments)
	im.limitsOf[&l] = im.zoneLimits[s]
}

// orDefault returns the time of a directive, or nginx's default with a comment.
func (im *importer) orDefault(s *directive, name string, normal time.Duration, at string, comments map[string]string) time.Duration {
	value, d := im.duration(s, name, normal)
	if d == nil {
		comments[at] = nginxDefault
	}
	return value
}

// use returns the name of the upstream for the target of a server, with the settings of this server.
func (im *importer) use(s *directive, t *target, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{"": im.Origin(t.from.place())}
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	if u.SendProxy = im.sendProxy(s); l.TLS != nil && l.TLS.Identity != "" {
		u.SendProxy = "v2" // Only this version has a field for the identity.
	}
	u.ConnectTimeout, _ = im.duration(s, "proxy_connect_timeout", u.ConnectTimeout)
	u.Tries = im.tries(s, "proxy_next_upstream", comments)
	u.SourceAddresses = im.source(s, "proxy_bind")
	u.TCP.KeepAlive = im.probes(s, "proxy_socket_keepalive", u.TCP.KeepAlive)
	if im.on(s, "proxy_ssl", false) {
		u.TLS = im.upstreamTLS(s, s.inherited("proxy_ssl")[0], "proxy_ssl", t)
	}
	return im.upstreamFor(s, t, &u, comments, l)
}

// sendProxy reads which PROXY header endpoints get. Version 2 is available in newer versions, and by patches as proxy_protocol v2.
func (im *importer) sendProxy(s *directive) string {
	version, _ := im.word(s, "proxy_protocol_version")
	switch d := im.one(s, "proxy_protocol"); {
	case d != nil && strings.EqualFold(d.args[0], "v2"):
		return "v2"
	case !im.on(s, "proxy_protocol", false):
		return "off"
	case version == "2":
		return "v2"
	}
	return "v1"
}

// probes returns the idle time after which the kernel probes endpoints.
func (im *importer) probes(s *directive, name string, normal time.Duration) time.Duration {
	if len(s.inherited(name)) > 0 && !im.on(s, name, true) {
		return 0
	}
	return normal
}

// upstreamFor returns the name of an upstream for the target of a block. An existing one is used if it is the same.
func (im *importer) upstreamFor(s *directive, t *target, u *configs.Upstream, comments map[string]string, l *configs.Listener) string {
	im.noteName(t)
	im.Balance(im.balancingFor(t, im.inputsAt(s, l)), l, u)
	plain := *u
	plain.TLS, plain.ExHook, plain.DNS = nil, nil, nil // pointers cannot be compared by content
	shape := fmt.Sprintf("%+v %+v %+v %+v %v %v", plain, u.TLS, u.ExHook, u.DNS, l.Protocol == "grpc", l.Protocol == "http")
	if t.known { // else the name is made from the address
		shape += fmt.Sprintf(" %p", t.from)
	}
	if name, made := im.made[shape]; made {
		return name
	}
	name := t.name
	if !t.known {
		name = cmp.Or(t.label, convert.UpstreamName(t.addresses()[0], l))
	}
	name = im.AddUpstream(t.from.place(), name, convert.Ports(l.Bind)[0], u, comments)
	im.made[shape] = name
	return name
}

// tries reads the directives that begin with next, such as proxy_next_upstream.
func (im *importer) tries(s *directive, next string, comments map[string]string) int {
	text, d := im.word(s, next+"_tries")
	n, ok := convert.Number(text)
	if d != nil && !ok {
		d.risk("%s is not a number, so all endpoints are tried", convert.Quote(text))
	}
	if limit := im.one(s, next+"_timeout"); limit != nil && strings.Trim(limit.args[0], "0smhdwMy") != "" {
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

// never reports whether no other endpoint may be tried. The directive is on or off for streams, and a list of cases for calls, of which
// mqedge supports the safe ones.
func (im *importer) never(s *directive, next string) bool {
	if s.section() == inStream {
		return !im.on(s, next, true)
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

// source reads proxy_bind or grpc_bind.
func (im *importer) source(s *directive, name string) []string {
	binds := s.inherited(name)
	if len(binds) == 0 || len(binds[0].args) == 0 || binds[0].args[0] == "off" {
		return nil
	}
	d := binds[0]
	if slices.Contains(d.args, "transparent") {
		im.lost(d, "transparent "+name, "%s", convert.NotTransparent)
		return nil
	}
	if split := im.split(s, d.args[0]); split != nil {
		return split
	}
	address, ok := convert.SourceAddress(d.args[0])
	if !ok {
		im.lost(d, "this source address",
			"skipped, because %s is not a usable source address, so the kernel chooses one; to use several addresses, list them "+
				"in source_addresses", convert.Quote(d.args[0]))
		return nil
	}
	return []string{address}
}

// split returns the addresses between which split_clients distributes connections by a variable, or nil.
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
