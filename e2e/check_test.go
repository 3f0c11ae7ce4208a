package e2e

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testcert"
)

// The systemd unit reloads with mqedge check. If check approved one of these files, the reload would seem to succeed, and mqedge would fail
// at the next boot.
func TestLongCheckAndRunRefuseAFileThatCannotStartOnAnyHost(t *testing.T) {
	t.Parallel()
	edgeOnly := simple("127.0.0.1:0")
	withGossip := func(keys string) string { return edgeOnly + "gossip: {" + keys + "}\n" }
	withKey := func(keys string) string { return withGossip("key_file: gossip.keys, " + keys) }
	withTLS := func(keys string) string {
		section := "tls: {certificates: [{cert_file: cert.pem, key_file: key.pem}], " + keys + "}"
		return strings.Replace(edgeOnly, "upstream: emqx", "upstream: emqx, "+section, 1)
	}
	for name, c := range map[string]struct{ config, want string }{
		"announced address outside allow": {
			withKey("bind: 127.0.0.1:0, allow: [127.0.0.0/8], announce: [{service: mqtt, address: 192.168.1.5:1883}]"),
			`gossip.announce[0]: address "192.168.1.5:1883": other members would refuse it`,
		},
		"bound address outside allow": {
			withKey("bind: 127.0.0.1:0, allow: [10.1.0.0/24]"), "gossip.bind: gossip.allow (10.1.0.0/24) does not include",
		},
		"advertised address outside allow": {
			withKey("bind: 127.0.0.1:0, advertise: 10.0.0.1, allow: [10.1.0.0/24]"),
			"gossip.advertise: gossip.allow (10.1.0.0/24) does not include",
		},
		"advertise is 0.0.0.0":    {withKey("bind: 127.0.0.1:0, advertise: 0.0.0.0"), "gossip.advertise: 0.0.0.0 is not usable"},
		"advertise is multicast":  {withKey("bind: 127.0.0.1:0, advertise: 224.0.0.1:7946"), "gossip.advertise: 224.0.0.1 is not usable"},
		"loopback without a key":  {withGossip("bind: 127.0.0.1:0"), "gossip.key_file: is missing"},
		"advertise is link-local": {withKey("bind: 127.0.0.1:0, advertise: 169.254.1.1"), "gossip.advertise: 169.254.1.1 is not usable"},
		"announced address with a zone": {
			withKey(`bind: 127.0.0.1:0, announce: [{service: mqtt, address: "[fe80::1%eth0]:1883"}]`), "gossip.announce[0]: address",
		},
		"IPv4 with only IPv6 allowed": {withKey(`bind: 0.0.0.0:0, allow: ["fd01::/64"]`), "gossip.bind: 0.0.0.0:0 is only for IPv4"},

		"link-local listener":      {simple("[fe80::1]:1883"), `listeners.mqtt.bind: "[fe80::1]:1883" is a link-local address without a zone`},
		"link-local admin address": {edgeOnly + `admin: {bind: "[fe80::1]:9901"}`, `admin.bind: "[fe80::1]:9901" is a link-local address`},
		"link-local gossip address": {
			withKey(`bind: "[fe80::1]:7946", allow: ["fe80::/64"]`), `gossip.bind: "[fe80::1]:7946" is a link-local address`,
		},
		"IPv6 multicast listener": {simple("[ff05::1]:1883"), `listeners.mqtt.bind: "[ff05::1]:1883" is a multicast address`},
		"empty gossip address":    {withKey(`bind: ""`), "gossip.bind: is empty"},

		"empty log format":                 {edgeOnly + `access_log: {format: ""}`, "access_log.format: "},
		"unknown escape in the log format": {edgeOnly + `access_log: {format: "escape=none $status"}`, `access_log.format: "escape=none"`},
		"client certificates without a CA": {withTLS("client_auth: request"), "tls.client_auth: request needs client_ca_file"},
		"invalid ticket keys without tickets": {
			withTLS("session_tickets: false, ticket_keys_file: cert.pem"), "cert.pem line 1 is not base64",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cert, key := testcert.PEM(t, testcert.NewCA(t), testcert.Loopback())
			started, code := failedStart(t, c.config, func(e *edge) {
				mustWrite(t, e.path("gossip.keys"), []byte(gossipKey()))
				mustWrite(t, e.path("cert.pem"), cert)
				mustWrite(t, e.path("key.pem"), key)
				checked, _, code := run(t, "check", e.path("mqedge.yaml"))
				if code != 2 || !strings.Contains(checked, c.want) {
					t.Errorf("check exits with %d and prints %q, want 2 and %q", code, checked, c.want)
				}
			})
			if code != 2 || !strings.Contains(started, c.want) {
				t.Errorf("run exits with %d and prints %q, want 2 and %q", code, started, c.want)
			}
		})
	}
}
