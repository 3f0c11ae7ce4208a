package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// protocolOf decides the protocol of a listener, see [convert.Stream.Protocol].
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
		names = append(names, a[:strings.LastIndexByte(a, ':')])
	}
	filter, preread := im.on(s, "mqtt", false), im.on(s, "mqtt_preread", false)
	protocol, why = im.Protocol(convert.Stream{
		Said: im.protocol, Front: convert.Ports(l.Bind), Behind: convert.Ports(addresses), Names: names,
		TLS: l.TLS != nil, TLSBehind: im.on(s, "proxy_ssl", false), Passed: im.on(s, "ssl_preread", false),
		MQTT: filter || preread, OnlyMQTT: filter,
	}, l)
	if protocol == "tcp" && why != convert.TLSPassed && slices.ContainsFunc(to, func(d destination) bool { return d.conditions.ClientID != nil || d.conditions.Username != nil }) {
		return "mqtt", "" // which has these
	}
	if why == convert.TLSPassed && im.protocol == "mqtt" {
		im.note(s, "this server passes TLS through, so it keeps protocol tcp: mqedge cannot read MQTT inside the encrypted stream")
	}
	return protocol, why
}
