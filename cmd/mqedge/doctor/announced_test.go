package doctor

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAnAnnouncedEndpointHasToListenOnTheAnnouncedAddress(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte(strings.Repeat("A", 43)+"=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const reached, hidden = "", "other hosts cannot reach port 1883 EMQX emqx1@h (pid 7) listens only on "
	for name, c := range map[string]struct {
		gossip, address string
		listens         string
		want            string
		asked           string // where the health check goes to
	}{
		"everywhere":                           {`bind: "0.0.0.0:7946"`, ":1883", "0.0.0.0:1883", reached, "127.0.0.1:1883"},
		"everywhere, with IPv6":                {`bind: "0.0.0.0:7946"`, ":1883", "[::]:1883", reached, "127.0.0.1:1883"},
		"an address of the host":               {`bind: "0.0.0.0:7946"`, ":1883", "10.0.0.5:1883", reached, "10.0.0.5:1883"},
		"loopback":                             {`bind: "0.0.0.0:7946"`, ":1883", "127.0.0.1:1883", hidden + "127.0.0.1:1883, but", "127.0.0.1:1883"},
		"loopback, as the member":              {`bind: "127.0.0.1:7946"`, ":1883", "127.0.0.1:1883", reached, "127.0.0.1:1883"},
		"another address than the member":      {`bind: "10.0.0.5:7946"`, ":1883", "10.1.0.5:1883", hidden + "10.1.0.5:1883, but", "10.0.0.5:1883"},
		"another address than is advertised":   {`bind: "0.0.0.0:7946", advertise: "10.0.0.5:7946"`, ":1883", "127.0.0.1:1883", hidden, "10.0.0.5:1883"},
		"another address than is announced":    {`bind: "0.0.0.0:7946"`, "10.0.0.5:1883", "127.0.0.1:1883", hidden, "10.0.0.5:1883"},
		"the address that is announced":        {`bind: "0.0.0.0:7946"`, "10.0.0.5:1883", "10.0.0.5:1883", reached, "10.0.0.5:1883"},
		"everywhere, behind another's address": {`bind: "0.0.0.0:7946", advertise: 192.0.2.7`, ":1883", "0.0.0.0:1883", reached, "127.0.0.1:1883"},
	} {
		config := parse(t, fmt.Sprintf(`{gossip: {key_file: %q, %s, announce: [{service: emqx, address: %q, check: {type: mqtt}}]}, admin: {bind: ""}}`, keys, c.gossip, c.address))
		h := emqxHost(c.listens)
		h.Endpoints = map[string]error{"gossip.announce[0].address": nil}
		text := strings.Join(strings.Fields(Report{Findings: findings("ports", config, h)}.Text(0)), " ")
		if c.want == reached && !strings.HasPrefix(text, "clean") || !strings.Contains(text, c.want) {
			t.Errorf("%s: %s", name, text)
		}
		if at := h.checkAddress(config.Gossip, newNeeds(config).announced[0], config.Gossip.Announce[0].Check); at != c.asked {
			t.Errorf("%s: it asks %s, want %s", name, at, c.asked)
		}
	}
}

func TestAnAnnouncedAddressOfAnotherHostGetsANote(t *testing.T) {
	for address, want := range map[string]bool{":1883": false, "10.1.0.5:1883": false, "10.0.0.6:1883": true} {
		config := parse(t, fmt.Sprintf(`{gossip: {bind: "127.0.0.1:7946", announce: [{service: emqx, address: %q}]}, admin: {bind: ""}}`, address))
		found := findings("ports", config, emqxHost("0.0.0.0:1883"))
		text := Report{Findings: found}.Text(0)
		noted := len(found) == 1 && found[0].Severity == Note && strings.Contains(text, address)
		if noted != want {
			t.Errorf("%s has a note = %v, want %v:\n%s", address, noted, want, text)
		}
	}
}

// emqxHost has two addresses and an EMQX that listens.
func emqxHost(at ...string) *Host {
	h := &Host{
		Addresses: []netip.Addr{netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.1.0.5")},
		Processes: []Process{{PID: 7, Name: beamName, Args: []string{"-name", "emqx1@h", "-root", "/opt/emqx"}}, {PID: 812, Name: "nginx"}},
	}
	for _, a := range at {
		h.Sockets = append(h.Sockets, listens(a, 7, ""))
	}
	return h
}

func TestACheckOfTheDashboardIsAboutTheProgramWithThePort(t *testing.T) {
	config := parse(t, `{gossip: {bind: "127.0.0.1:7946", announce: [{service: emqx, address: ":1883", check: {type: emqx}}]}, admin: {bind: ""}}`)
	report := func(h *Host, err error) string {
		h.Endpoints = map[string]error{"gossip.announce[0].address": err}
		return strings.Join(strings.Fields(Report{Findings: findings("ports", config, h)}.Text(0)), " ")
	}
	if text := report(emqxHost("0.0.0.0:18083", "0.0.0.0:1883"), nil); !strings.HasPrefix(text, "clean") {
		t.Errorf("one program: %s", text)
	}
	other := emqxHost("0.0.0.0:18083")
	other.Sockets = append(other.Sockets, listens("0.0.0.0:1883", 812, ""))
	if text := report(other, nil); !strings.Contains(text, "nginx (pid 812) uses port 1883") || !strings.Contains(text, "the health check goes to EMQX emqx1@h (pid 7), on port 18083") {
		t.Errorf("two programs: %s", text)
	}
	if text := report(emqxHost(), syscall.ECONNREFUSED); !strings.Contains(text, "nothing listens on some announced ports yet") {
		t.Errorf("none: %s", text)
	}
}
