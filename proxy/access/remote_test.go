package access

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/proxyheader"
)

func TestARemoteClientIsNeverNamedAsLocalhost(t *testing.T) {
	const local, hidden, trusted = "127.0.0.1", "127.0.0.2", true
	for name, c := range map[string]struct {
		socket, proxyHeader, field string
		trusted, remote            bool
		named                      string
	}{
		"local":                        {socket: local, named: local},
		"local, mapped":                {socket: "::ffff:127.0.0.1", named: local},
		"local, IPv6":                  {socket: "::1", named: "::1"},
		"local, by a PROXY header":     {socket: local, proxyHeader: local, named: local},
		"local, trusted as a proxy":    {socket: local, trusted: trusted, named: local},
		"local, by a trusted proxy":    {socket: local, field: "X-Forwarded-For: 127.0.0.1", trusted: trusted, named: local},
		"remote":                       {socket: outsider, remote: true, named: outsider},
		"another mqedge":               {socket: hidden, remote: true, named: hidden},
		"remote, by a PROXY header":    {socket: local, proxyHeader: outsider, remote: true, named: outsider},
		"remote, by a trusted proxy":   {socket: local, field: "X-Forwarded-For: " + outsider, trusted: trusted, remote: true, named: outsider},
		"unknown to a trusted proxy":   {socket: local, field: "Forwarded: for=unknown", trusted: trusted, remote: true, named: hidden},
		"localhost of a load balancer": {socket: balancer, proxyHeader: local, remote: true, named: hidden},
		"localhost of an HTTP proxy":   {socket: balancer, field: "X-Forwarded-For: 127.0.0.1", trusted: trusted, remote: true, named: hidden},
		"tunnel":                       {socket: local, field: "X-Forwarded-For: " + outsider, remote: true, named: hidden},
		"tunnel that claims localhost": {socket: local, field: "X-Forwarded-For: 127.0.0.1", remote: true, named: hidden},
		"tunnel with Forwarded":        {socket: local, field: "Forwarded: for=" + outsider, remote: true, named: hidden},
		"tunnel with X-Real-IP":        {socket: local, field: "X-Real-IP: " + outsider, remote: true, named: hidden},
		"tunnel over IPv6":             {socket: "::1", field: "X-Forwarded-For: " + outsider, remote: true, named: "::1"},
		"tunnel before a trusted proxy": {
			socket: "127.0.0.5", field: "X-Forwarded-For: " + outsider + ", 127.0.0.1", trusted: trusted, remote: true, named: hidden,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Policy[string]{Headers: []forwarded.Rule{must.Value(forwarded.ParseRule("X-Client", "$remote_addr"))(t)}}
			if c.trusted {
				p.TrustForwarded = []netip.Prefix{netip.MustParsePrefix(c.socket + "/32")}
			}
			peer, fields := peerAt(c.socket, ""), new(forwarded.Fields)
			if c.proxyHeader != "" {
				peer.UseHeader(proxyheader.Header{Source: socket(c.proxyHeader).Peer(), Destination: socket("").Local()}, false)
			}
			field, value, _ := strings.Cut(c.field, ": ")
			fields.Add(field, value)
			d := must.Value(p.Decide(peer, &Request{Protocol: "mqtt_ws", Forwarded: fields, Target: "/mqtt"}))(t)
			if d.Client.Remote() != c.remote {
				t.Errorf("Remote() = %t, want %t", d.Client.Remote(), c.remote)
			}
			leftmost, _, _ := strings.Cut(d.Client.ForwardedFor(), ",")
			for where, got := range map[string]string{
				"the PROXY header": d.Client.ProxyHeader().Source.Addr().String(),
				"X-Forwarded-For":  leftmost,
				"$remote_addr":     d.Outgoing.Edits[0].Value,
			} {
				if got != c.named {
					t.Errorf("%s names %s, want %s", where, got, c.named)
				}
			}
		})
	}
}

func TestRulesAndWebServersSeeTheRealAddressOfATunnel(t *testing.T) {
	p := &Policy[string]{Allow: networks("127.0.0.1/32")}
	d := must.Value(p.Decide(peerAt("127.0.0.1", ""), &Request{Forwarded: forwardedFor(outsider)}))(t)
	if got := d.Client.Addr().Addr().String(); got != "127.0.0.1" {
		t.Errorf("the address for limits and logs = %s, want the tunnel's", got)
	}
	d = must.Value(p.Decide(peerAt("127.0.0.1", ""), &Request{Forwarded: forwardedFor(outsider), CannotCarryMQTT: true}))(t)
	if got := d.Client.ForwardedFor(); got != "127.0.0.1" {
		t.Errorf("X-Forwarded-For of an ordinary request = %s, want the tunnel's address", got)
	}
}
