package nginx

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// In nginx, each site (http server block) at an address has its own settings, but mqedge has one listener per address. So webSettings makes
// a listener for each site, and conflictingKey, mergeSettings and placeAccessRules combine them.
//
// A note is "looser" if mqedge may admit clients that nginx refuses, and "stricter" if something that nginx serves is lost.

// webSettings returns a listener for the clients of a site, or why it cannot be imported.
func (im *importer) webSettings(s *site, at listen) (l configs.Listener, comments map[string]string, why string) {
	l, comments = configs.DefaultListener(), map[string]string{sectionComment: im.Origin(at.from.place())}
	if at.ssl {
		if l.TLS, why = im.tls(s.server, comments); l.TLS == nil {
			return l, nil, why
		}
	}
	if why := im.importAccess(s.settings, at, &l, comments); why != "" {
		return l, nil, why
	}
	sharesAddress := len(im.sitesByAddress[at.addressKey()]) > 1
	if usesNginxTimeout := at.ssl || !s.forMQTTOrGRPC || sharesAddress; usesNginxTimeout {
		l.HandshakeTimeout = im.orDefault(s.server, "client_header_timeout", time.Minute, ".handshake_timeout", comments)
	}
	l.WebSocket.TrustForwarded = im.trustedForwarders(s, at).Prefixes()
	l.WebSocket.HealthPath = s.healthPath
	l.TCP.SetKeepAlive(at.keepalive)
	return l, comments, ""
}

// trustedForwarders returns the proxies whose X-Forwarded-For is trusted. If mqedge cannot reproduce nginx's real_ip settings, there are
// none, so access rules see the load balancer instead of the client.
func (im *importer) trustedForwarders(s *site, first listen) convert.Addresses {
	header, from := im.literalValue(s.settings, "real_ip_header")
	trusted := im.trustedBalancers(s.settings)
	switch {
	case trusted.Empty() || strings.EqualFold(header, "proxy_protocol"):
		return convert.Addresses{}
	case from == nil:
		header, from = "X-Real-IP", s.settings.inherited("set_real_ip_from")[0]
	}
	var why string
	switch {
	case !strings.EqualFold(header, "X-Forwarded-For"):
		why = "mqedge reads X-Forwarded-For and Forwarded, not " + convert.Quote(header) + ": make the load balancers send one of these " +
			"headers, and list them in websocket.trust_forwarded"
	case first.proxyProtocol:
		why = "with proxy_protocol, mqedge treats the address in the PROXY header as the peer: " +
			"list the load balancers that appear in that header in websocket.trust_forwarded"
	case trusted.Most():
		why = "set_real_ip_from trusts every peer, so anybody could claim any address: " +
			"list only your load balancers in websocket.trust_forwarded"
	default:
		im.noteRecursion(s, from, trusted)
		return trusted
	}
	if im.hasAddressRules(s) {
		im.noteLooser(from, "%s. Until then, allow and deny see the load balancer's address, so clients that they should refuse are served",
			why)
	} else {
		im.noteStricter(from, "%s. Until then, endpoints and limits see the load balancer's address instead of the client's", why)
	}
	return convert.Addresses{}
}

// noteRecursion reports that mqedge always skips trusted addresses in X-Forwarded-For. Given "A, B" with B trusted, mqedge checks A, but
// nginx without real_ip_recursive checks B. If the rules allow B, mqedge can only be stricter. Otherwise B can claim an allowed A.
func (im *importer) noteRecursion(s *site, header *directive, trusted convert.Addresses) {
	const (
		difference = "with real_ip_recursive off, nginx uses the last address in X-Forwarded-For, but mqedge uses the last one that is " +
			"not in set_real_ip_from"
		remedy = "if only load balancers have those addresses, turn real_ip_recursive on in nginx, and import again"
	)
	for _, location := range s.proxyingLocations() {
		deciding := location
		if usesRealIP(s.server) && !im.flagOn(s.server, "real_ip_recursive", false) {
			deciding = s.server // nginx has already taken the last address when it chooses a location.
		}
		at := cmp.Or(im.soleDirective(deciding, "real_ip_recursive"), header)
		allowed := im.allowedClients(location)
		allowsEveryone, allowsAllTrusted := allowed.Not().Empty(), trusted.Without(allowed).Empty()
		switch {
		case im.flagOn(deciding, "real_ip_recursive", false) || allowed.Empty():
		case allowsEveryone:
			im.Detail(at.place(), "%s, so endpoints, limits and logs may see an earlier address", difference)
		case allowsAllTrusted:
			im.noteStricter(at, "%s, so the access rules may refuse a request for an earlier address", difference)
		default:
			im.noteLooser(at, "%s, so a refused client with a trusted address could claim an allowed one: %s", difference, remedy)
		}
	}
}

// conflictingKey returns the first setting that differs between two sites and keeps them from sharing a listener, or "".
func conflictingKey(a, b *configs.Listener) string {
	switch {
	case !reflect.DeepEqual(a.ProxyProtocol, b.ProxyProtocol):
		return "proxy_protocol.trust (set_real_ip_from)"
	case !slices.Equal(a.WebSocket.TrustForwarded, b.WebSocket.TrustForwarded):
		return "websocket.trust_forwarded (set_real_ip_from)"
	case a.TLS == nil || a.TLS.ClientAuth == "none" || b.TLS.ClientAuth == "none":
	case a.TLS.ClientCAFile != b.TLS.ClientCAFile:
		return "tls.client_ca_file (ssl_client_certificate)"
	case a.TLS.ClientCRLFile != b.TLS.ClientCRLFile:
		return "tls.client_crl_file (ssl_crl)"
	}
	return ""
}

func (im *importer) mergeSettings(l, other *configs.Listener, at listen) {
	switch path := other.WebSocket.HealthPath; {
	case path != "" && l.WebSocket.HealthPath != "" && path != l.WebSocket.HealthPath:
		im.noteStricter(at.from, "%s is left out, because a listener has only one health check path, here %s", path, l.WebSocket.HealthPath)
	default:
		l.WebSocket.HealthPath = cmp.Or(l.WebSocket.HealthPath, path)
	}
	if mine, theirs := l.MaxConnectionsPerIP, other.MaxConnectionsPerIP; mine != theirs || !slices.Equal(l.Unlimited, other.Unlimited) {
		l.MaxConnectionsPerIP, l.Unlimited = 0, nil
		im.noteLooser(at.from,
			"limit_conn differs between the sites at this address and mqedge has one limit, so there is none until you write max_connections_per_ip")
	}
	if l.TLS == nil {
		return
	}
	for _, c := range other.TLS.Certificates {
		if !slices.Contains(l.TLS.Certificates, c) {
			l.TLS.Certificates = append(l.TLS.Certificates, c)
		}
	}
	im.joinAlgorithms(l.TLS, other.TLS, at)
	if mine, theirs := l.TLS.ClientAuth, other.TLS.ClientAuth; mine != theirs {
		if mine == "none" {
			l.TLS.ClientCAFile, l.TLS.ClientCRLFile = other.TLS.ClientCAFile, other.TLS.ClientCRLFile
		}
		l.TLS.ClientAuth = "request"
		im.noteStricter(at.from, "ssl_verify_client differs between the sites at this address, so mqedge requests a certificate from all "+
			"clients, and some sites require one through client_cn in their routes; the certificate must have a common name, and an "+
			"invalid one is refused on every site")
	}
}

// placeAccessRules puts allow and deny on the listener if all routes of all sites have the same lists. Otherwise they stay with the sites,
// and become conditions of routes.
func (im *importer) placeAccessRules(sites []*listenerSite, l *configs.Listener) {
	served := slicesx.Filter(sites, func(s *listenerSite) bool { return !s.refused })
	var all []access
	for _, s := range served {
		for _, r := range s.routes {
			if !r.refuses {
				all = append(all, s.accessOf(r))
			}
		}
	}
	if slices.ContainsFunc(all, func(a access) bool { return !slices.Equal(a.allow, all[0].allow) || !slices.Equal(a.deny, all[0].deny) }) {
		l.Allow, l.Deny = nil, nil
	} else if all != nil {
		l.Allow, l.Deny = all[0].allow, all[0].deny
		for _, s := range served {
			s.allow, s.deny = nil, nil
			for i := range s.routes {
				s.routes[i].access = nil
			}
		}
	}
	if l.TLS == nil || l.TLS.ClientAuth != "request" { // Routes must check for a certificate only if it is optional in the handshake.
		for _, s := range served {
			s.certificate = false
		}
	}
}

// accessOf returns the access rules of a location. nginx runs "return" before allow and deny, so a refusal has none, and a
// redirect has only the addresses that an "if" refuses.
func (m *listenerSite) accessOf(r webRoute) access {
	switch {
	case r.refuses:
		return access{}
	case r.redirect != nil:
		return access{deny: r.guard.refused.Prefixes()}
	case r.access == nil:
		return m.access
	}
	own := *r.access
	own.certificate = m.certificate
	return own
}

// behindNginx is the advice for brokers at the address of a site that stays in nginx. nginx must stay in front, because behind mqedge it
// would see every request come from 127.0.0.1, which makes pages for localhost public. mqedge would also not check the brokers' auth_basic.
const behindNginx = `nginx can pass MQTT clients on to mqedge: see "MQTT next to a web site" in docs/reference/nginx.md`

func (im *importer) noteLeftOut(s *site) {
	why := "left out, because " + cmp.Or(s.why, "it has no location that can be imported")
	hasWebSocket := slices.ContainsFunc(locations(s.server), passesUpgrades)
	switch {
	case s.refusedAt != "":
		im.noteStricter(s.server, "%s; its clients at %s are refused with 404: keep nginx for all servers at that address, and remove mqedge's "+
			"listener for it; %s", why, s.refusedAt, behindNginx)
	case hasWebSocket:
		im.noteStricter(s.server, "%s; keep nginx for it; %s", why, behindNginx)
	default:
		im.noteStricter(s.server, "%s; keep nginx for it", why)
	}
}
