package configs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestBindAcceptsUnusualAddressesOnWhichLinuxListens(t *testing.T) {
	for _, address := range []string{"[fe80::1%eth0]:1883", "169.254.1.1:1883", "[::ffff:169.254.1.1]:1883", "224.0.0.1:1883"} {
		if err := checkBind(address); err != nil {
			t.Errorf("checkBind(%q) = %v, want no error", address, err)
		}
	}
}

// addressKeys has a configuration for each key that takes host:port.
var addressKeys = map[string]string{
	"admin.bind":                       `admin: {bind: "%s"}`,
	"listeners.a.bind":                 `listeners: {a: {bind: "%s"}}`,
	"upstreams.a.endpoints[0].address": `upstreams: {a: {endpoints: [{address: "%s"}]}}`,
	"upstreams.a.authority":            `upstreams: {a: {authority: "%s"}}`,
	"upstreams.a.dns.resolver":         `upstreams: {a: {dns: {resolver: "%s"}}}`,
	"gossip.bind":                      `gossip: {bind: "%s"}`,
	"gossip.advertise":                 `gossip: {advertise: "%s"}`,
	"gossip.join[0]":                   `gossip: {join: ["%s"]}`,
	"gossip.announce[0].address":       `gossip: {announce: [{address: "%s"}]}`,
	"gossip.docker.socket":             `gossip: {docker: {socket: "tcp://%s"}}`,
	"log.syslog.address":               `log: {syslog: {address: "udp://%s"}}`,
}

// refusesValue reports whether decoding finds a mistake at path. It skips the later checks, so the configuration may be incomplete.
func refusesValue(path, text string) bool {
	r := newReport("mqedge.yaml")
	decode(r, "mqedge.yaml", []byte(text))
	return slices.ContainsFunc(r.problems, func(p Problem) bool { return p.Path == path && !p.Warning })
}

func TestEveryAddressKeyRefusesAMalformedHost(t *testing.T) {
	for path, format := range addressKeys {
		if refusesValue(path, fmt.Sprintf(format, "192.0.2.4:1883")) {
			t.Errorf("%s refuses a valid address", path)
		}
		for _, host := range []string{
			"[192.0.2.4", "192.0.2.4]", "[[192.0.2.4]", "[emqx", "emqx]", "[", "[]", "[fd00::1", "fd00::1]", "[[fd00::1]]",
			"[fe80::1%eth0", "fe80::1%eth0]", "[fe80::1%eth0]]", "[fe80::1%[eth0]", "emqx..example", "emqx.example..",
		} {
			if !refusesValue(path, fmt.Sprintf(format, host+":1883")) {
				t.Errorf("%s accepts the host %s", path, host)
			}
		}
	}
}

func TestAnAddressMayHaveUnderscoresAZoneOrATrailingDot(t *testing.T) {
	for _, host := range []string{"site_emqx_1", "_mqtt._tcp.example", "emqx.example.", "[fe80::1%eth0.100]", "[::ffff:192.0.2.4]"} {
		if err := checkAddress(host + ":1883"); err != nil {
			t.Errorf("%s is refused: %v", host, err)
		}
	}
}

func TestAnACMEDirectoryNeedsAWellFormedHost(t *testing.T) {
	for host, valid := range map[string]bool{"ca.example": true, "[fd00::1]:14000": true, "[ca.example": false, "ca.example]": false} {
		if err := checkHTTPS("https://" + host + "/directory"); (err == nil) != valid {
			t.Errorf("%s: error = %v, want valid = %t", host, err, valid)
		}
	}
}

func TestAHostPatternWithABracketGetsAWarning(t *testing.T) {
	_, problems := Parse("mqedge.yaml", []byte(`
listeners: {a: {bind: ":8080", protocol: http, routes: [{host: "a.example]", upstream: a}]}}
upstreams: {a: {endpoints: [{address: "192.0.2.4:80"}]}}`))
	if problems.Err() != nil || !strings.Contains(fmt.Sprint(problems), "contains a bracket") {
		t.Errorf("problems = %v, want only a warning about the bracket", problems)
	}
}
