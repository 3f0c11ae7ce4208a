package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// protocolOf guesses the protocol of a listener for the stream server s, see [convert.Stream.Protocol]. why is "" or a reason for choosing
// tcp, such as [convert.TLSPassed].
func (im *importer) protocolOf(s *directive, to []destination, l *configs.Listener) (protocol, why string) {
	var addresses, names []string
	for _, d := range to {
		if d.target == nil {
			continue
		}
		addresses, names = append(addresses, d.target.addresses()...), append(names, d.target.name)
		if d.target.dns != nil {
			names = append(names, d.target.dns.Name)
		}
	}
	for _, a := range addresses {
		host, _, _ := strings.CutLast(a, ":")
		names = append(names, host)
	}
	requiresMQTT := im.flagOn(s, "mqtt", false) // These two directives of NGINX Plus are off by default.
	peeksAtMQTT := im.flagOn(s, "mqtt_preread", false)
	listenerPorts, endpointPorts := convert.Ports(l.Bind), convert.Ports(addresses)
	protocol, why = im.Protocol(convert.Stream{
		Said: im.protocolFlag, Front: listenerPorts, Behind: endpointPorts, Names: names,
		TLS: l.TLS != nil, TLSBehind: im.flagOn(s, "proxy_ssl", false), Passed: im.flagOn(s, "ssl_preread", false),
		MQTT: requiresMQTT || peeksAtMQTT, OnlyMQTT: requiresMQTT,
	}, l)
	needsConnect := func(d destination) bool { return d.conditions.ClientID != nil || d.conditions.Username != nil }
	if protocol == "tcp" && why != convert.TLSPassed && slices.ContainsFunc(to, needsConnect) {
		return "mqtt", "" // Protocol tcp cannot route by client id or user name.
	}
	if why == convert.TLSPassed && im.protocolFlag == "mqtt" {
		im.note(s, "this server passes TLS through, so it keeps protocol tcp: mqedge cannot read MQTT inside the encrypted stream")
	}
	return protocol, why
}
