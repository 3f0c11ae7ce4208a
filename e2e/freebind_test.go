package e2e

import (
	"strings"
	"syscall"
	"testing"
)

func TestFreebindServesAddressesThatArriveAfterAReloadAndAnUpgrade(t *testing.T) {
	t.Parallel()
	h, config := newStandby(t, "freebind")
	e := newUpgradable(t, config(`192.0.2.10:1883`, true))
	h.adopt(e.edge)
	e.launch()
	e.awaitReady()
	e.reload(config(`192.0.2.10:1883, "[2001:db8::10]:1883"`, true))
	e.configure(config(`192.0.2.10:1883, "[2001:db8::10]:1883", 192.0.2.11:1883`, true))
	e.upgrade()

	for prefix, address := range map[string]string{"192.0.2.10/32": "192.0.2.10:1883", "2001:db8::10/128": "[2001:db8::10]:1883", "192.0.2.11/32": "192.0.2.11:1883"} {
		for _, change := range []string{"add", "delete", "add"} {
			h.of.ip("-n", h.namespace, "address", change, prefix, "dev", "lo")
		}
		h.awaitServed(address)
	}
}

func TestAStandbyWaitsForTheAddressOfAnEdgeThatDrains(t *testing.T) {
	t.Parallel()
	h, config := newStandby(t, "freebind-restart")
	text := config(`192.0.2.10:1883`, true) + "admin: {bind: 127.0.0.1:9901}\n"
	old, next := newEdge(t, text+"drain: {delay: 1h}\n"), newEdge(t, text)
	h.adopt(old)
	h.adopt(next)
	old.launch()
	old.awaitReady()
	old.signal(syscall.SIGTERM)
	old.awaitLog("msg=draining")
	next.launch()
	next.awaitLog("required addresses are in use", "192.0.2.10:1883")
	old.signal(syscall.SIGKILL)
	old.exit()
	next.awaitReady()
}

func TestRunAndDoctorNameFreebindForAMissingAddress(t *testing.T) {
	t.Parallel()
	h, config := newStandby(t, "freebind-error")
	for _, bind := range []string{`192.0.2.10:1883`, `"[2001:db8::10]:1883"`} {
		e := newEdge(t, config(bind, false))
		h.adopt(e)
		e.launch()
		if code := e.exit(); code != 1 || !containsAll(e.stderr.String(), []string{"cannot assign requested address", "listeners.mqtt.freebind: true"}) {
			t.Errorf("%s: exit code %d: %s", bind, code, e.stderr.String())
		}
		for freebind, want := range map[bool]string{false: "listeners.mqtt.freebind: true", true: "this host does not currently have"} {
			e.configure(config(bind, freebind))
			out, _ := h.command(mqedge, "doctor", "--offline", "--json", e.path("mqedge.yaml")).CombinedOutput() // Other findings set the exit code, too.
			if !strings.Contains(string(out), want) || strings.Contains(string(out), "cannot listen on") == freebind {
				t.Errorf("%s with freebind %t: doctor says %s", bind, freebind, out)
			}
		}
	}
}
