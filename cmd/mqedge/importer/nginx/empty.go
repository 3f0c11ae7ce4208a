package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// availableVars says what nginx reads from the clients of a listener. nginx's variables for everything else are empty, although mqedge may
// know these values. For example, $mqtt_preread_clientid is empty without mqtt_preread.
type availableVars struct {
	ssl, proxy              bool
	sslPreread, mqttPreread bool
	ipv4                    ipv4Form // The form of an IPv4 address in $remote_addr. It is 0 if no route depends on it.
}

// varsAt returns the variables available to a server or a location at a listen directive.
func (im *importer) varsAt(block *directive, l listen) availableVars {
	// If the imported file lacks its enclosing stream block, the file that includes it may turn prereading on.
	mayInherit := serverOf(block).parent.implied
	return availableVars{
		ssl: l.ssl, proxy: l.proxyProtocol, ipv4: l.ipv4,
		sslPreread: im.flagOn(block, "ssl_preread", mayInherit), mqttPreread: im.flagOn(block, "mqtt_preread", mayInherit),
	}
}

// varsOfListener is like varsAt, for a listener whose TLS and access settings are already imported.
func (im *importer) varsOfListener(block *directive, l *configs.Listener) availableVars {
	return im.varsAt(block, listen{ssl: l.TLS != nil, proxyProtocol: l.ProxyProtocol != nil})
}

// tlsVariables lists nginx's variables for a TLS connection. The prefix ssl_ would also match user-defined ones, such as $ssl_backend.
const tlsVariables = `ssl_server_name ssl_protocol ssl_cipher ssl_ciphers ssl_curve ssl_curves ssl_alpn_protocol ssl_session_id
	ssl_session_reused ssl_client_verify ssl_client_s_dn ssl_client_i_dn ssl_client_s_dn_legacy ssl_client_i_dn_legacy ssl_client_serial
	ssl_client_fingerprint ssl_client_cert ssl_client_raw_cert ssl_client_escaped_cert ssl_client_v_start ssl_client_v_end
	ssl_client_v_remain`

// whyEmpty returns the beginning of a note about a variable that is empty for all clients, or "" if it can have a value.
func (vars availableVars) whyEmpty(name string) string {
	isOneOf := func(names string) bool { return slices.Contains(strings.Fields(names), name) }
	fromHello := isOneOf("ssl_preread_server_name ssl_preread_protocol ssl_preread_alpn_protocols")
	fromHeader := strings.HasPrefix(name, "proxy_protocol_tlv_") ||
		isOneOf("proxy_protocol_addr proxy_protocol_port proxy_protocol_server_addr proxy_protocol_server_port")
	var condition string
	switch {
	case fromHello && vars.ssl: // nginx prereads only what follows the handshake.
		condition = "with ssl in listen"
	case fromHello && !vars.sslPreread:
		condition = "without ssl_preread"
	case fromHeader && !vars.proxy:
		condition = "without proxy_protocol in listen"
	case isOneOf("mqtt_preread_clientid mqtt_preread_username") && !vars.mqttPreread:
		condition = "without mqtt_preread"
	case isOneOf(tlsVariables) && !vars.ssl:
		condition = "without ssl in listen"
	default:
		return ""
	}
	return convert.Quote("$"+name) + " is always empty " + condition
}

// stripEmptyVariables removes the always-empty variables from a text. why explains the last removal, or is "" if nothing was removed.
func (vars availableVars) stripEmptyVariables(text string) (rest, why string) {
	empty := constants{}
	for _, v := range anyVariable.FindAllString(text, -1) {
		if reason := vars.whyEmpty(variable(v)); reason != "" {
			empty[variable(v)], why = "", reason
		}
	}
	return empty.expand(text), why
}

// valueForEmpty returns the one value that a map, geo or split_clients gives all clients because its source variable is always empty. If it
// cannot tell which entry nginx uses, it fails with emptyReason.
func (im *importer) valueForEmpty(d *directive, emptyReason string) (all []choice, why string) {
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
		return nil, emptyReason
	}
	c := choice{conditions: convert.AnyClient()}.withValueOf(entry, d)
	im.note(d, "%s, so nginx gives all clients of such a server the value %s, and the other entries never match; the import does the same",
		emptyReason, convert.Quote(c.value))
	return []choice{c}, ""
}
