package nginx

import "github.com/mqedge/mqedge/configs"

// importCertIdentity translates mqtt_set_connect with a field of the client's certificate to tls.identity. The audit reports other uses.
func (im *importer) importCertIdentity(server *directive, l *configs.Listener) {
	fields := map[string]string{"ssl_client_serial": "serial", "ssl_client_s_dn": "subject", "ssl_client_s_dn_cn": "cn"}
	for _, d := range server.inherited("mqtt_set_connect") {
		if len(d.args) != 2 || d.args[0] != "clientid" && d.args[0] != "username" || fields[variable(d.args[1])] == "" {
			continue
		}
		d.translated = true
		switch field := fields[variable(d.args[1])]; {
		case l.TLS == nil || l.TLS.ClientAuth == "none":
			im.noteLooser(d, "this listener verifies no certificates, so the broker gets the %s that the client chooses", d.args[0])
		case l.TLS.Identity != "" && l.TLS.Identity != field:
			im.noteLooser(d, "mqedge passes only one certificate field to the broker, here %s, so the broker gets the %s that the client "+
				"chooses", l.TLS.Identity, d.args[0])
		default:
			l.TLS.Identity = field
			im.note(d, "imported as tls.identity: %s, which is sent in a PROXY v2 header: "+
				"set mqtt.peer_cert_as_%s = cn in EMQX, and proxy_protocol = true in its listener; "+
				"if other EMQX listeners get client certificates, put the mqtt setting into a zone for this one",
				field, d.args[0])
			if l.TLS.ClientAuth == "request" {
				im.noteStricter(d, "with tls.identity, clients without a certificate are refused")
			}
		}
	}
}
