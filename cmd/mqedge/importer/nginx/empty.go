package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// inputs says what nginx reads from the clients of a listener. Its variables for everything else are empty, although mqedge may know
// these values.
type inputs struct {
	ssl, proxy              bool
	sslPreread, mqttPreread bool
	ipv4                    ipv4Form // The form of an IPv4 address in $remote_addr. It is 0 if no route depends on it.
}

// inputsOf returns the inputs of a server or a location at a listen directive.
func (im *importer) inputsOf(block *directive, l listen) inputs {
	mayInherit := serverOf(block).parent.implied // The file that includes a fragment can turn these on.
	return inputs{
		ssl: l.ssl, proxy: l.proxy, ipv4: l.ipv4,
		sslPreread: im.on(block, "ssl_preread", mayInherit), mqttPreread: im.on(block, "mqtt_preread", mayInherit),
	}
}

// inputsAt is inputsOf for a listener that has its TLS and access settings.
func (im *importer) inputsAt(block *directive, l *configs.Listener) inputs {
	return im.inputsOf(block, listen{ssl: l.TLS != nil, proxy: l.ProxyProtocol != nil})
}

// tlsVariables lists nginx's variables for a TLS connection. A prefix would also match those that files define, such as $ssl_backend.
const tlsVariables = `ssl_server_name ssl_protocol ssl_cipher ssl_ciphers ssl_curve ssl_curves ssl_alpn_protocol ssl_session_id
	ssl_session_reused ssl_client_verify ssl_client_s_dn ssl_client_i_dn ssl_client_s_dn_legacy ssl_client_i_dn_legacy ssl_client_serial
	ssl_client_fingerprint ssl_client_cert ssl_client_raw_cert ssl_client_escaped_cert ssl_client_v_start ssl_client_v_end
	ssl_client_v_remain`

// whyEmpty returns the beginning of a note about a variable that is empty for all clients, or "" if it can have a value.
func (in inputs) whyEmpty(name string) string {
	isOneOf := func(names string) bool { return slices.Contains(strings.Fields(names), name) }
	fromHello := isOneOf("ssl_preread_server_name ssl_preread_protocol ssl_preread_alpn_protocols")
	fromHeader := strings.HasPrefix(name, "proxy_protocol_tlv_") ||
		isOneOf("proxy_protocol_addr proxy_protocol_port proxy_protocol_server_addr proxy_protocol_server_port")
	var condition string
	switch {
	case fromHello && in.ssl: // nginx prereads only what follows the handshake.
		condition = "with ssl in listen"
	case fromHello && !in.sslPreread:
		condition = "without ssl_preread"
	case fromHeader && !in.proxy:
		condition = "without proxy_protocol in listen"
	case isOneOf("mqtt_preread_clientid mqtt_preread_username") && !in.mqttPreread:
		condition = "without mqtt_preread"
	case isOneOf(tlsVariables) && !in.ssl:
		condition = "without ssl in listen"
	default:
		return ""
	}
	return convert.Quote("$"+name) + " is always empty " + condition
}

// withoutEmpty removes the empty variables from a text. why is about one of them, or "" if there is none.
func (in inputs) withoutEmpty(text string) (rest, why string) {
	empty := constants{}
	for _, v := range anyVariable.FindAllString(text, -1) {
		if reason := in.whyEmpty(variable(v)); reason != "" {
			empty[variable(v)], why = "", reason
		}
	}
	return empty.expand(text), why
}

// valueForEmpty returns the only value of a map, geo or split_clients whose variable is empty for a reason.
func (im *importer) valueForEmpty(d *directive, reason string) (all []choice, why string) {
	var entry *directive
	var ok bool
	switch entries := d.entries(); {
	case d.name == "map":
		entry, ok = d.lookup("")
	case d.name == "geo":
		entry, ok = d.entryWithoutAddress()
	case len(entries) > 0: // In split_clients, the hash of an empty text is 0, which is in the first share.
		entry, ok = entries[0], true
	}
	if !ok {
		return nil, reason
	}
	c := choice{conditions: convert.AnyClient()}.leadingTo(entry, d)
	im.note(d, "%s, so nginx gives all clients of such a server the value %s, and the other entries never match; the import does the same",
		reason, convert.Quote(c.to))
	return []choice{c}, ""
}
