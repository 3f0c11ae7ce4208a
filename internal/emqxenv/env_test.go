package emqxenv

import (
	"maps"
	"net/netip"
	"strings"
	"testing"
)

func parse(variables string) Env { return Parse(strings.Split(variables, ";")) }

func TestTheNumberInTheNameOfANodeMovesItsPorts(t *testing.T) {
	for name, want := range map[string]int{
		"emqx@10.0.0.1": 0, "emqx1@10.0.0.1": 1, "emqx10@h2": 10, "n2x@h": 0, "7@h": 7, "a60001@h": 1, "": 0,
	} {
		if got := NodeNumber(name); got != want {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
	}
}

func TestAListenerIsReadFromSettingsOrFromAnObject(t *testing.T) {
	const v = "EMQX_LISTENERS__TCP__DEFAULT"
	for variables, want := range map[string]Listener{
		"PATH=/bin":                  {Port: 1883},
		v + "__enable=FALSE":         {Port: 1883, Off: true},
		v + "__PROXY_PROTOCOL=true":  {Port: 1883, ProxyProtocol: "on"},
		v + "__BIND=mqtt":            {Bind: "mqtt", From: v + "__BIND"},
		v + `__BIND="10.0.0.1:2883"`: {Port: 2883, IP: netip.MustParseAddr("10.0.0.1"), Bind: "10.0.0.1:2883", From: v + "__BIND"},

		v + `={bind = "[::]:2883", proxy_protocol = false}`: {Port: 2883, Bind: "[::]:2883", From: v, ProxyProtocol: "off"},
		v + "={bind = 1};" + v + "__BIND=2":                 {Port: 2, Bind: "2", From: v + "__BIND"},
	} {
		if got := parse(variables).Listener(v, 1883); got != want {
			t.Errorf("%s: %+v, want %+v", variables, got, want)
		}
	}
}

func TestConfiguredPortsAreThoseOfEnabledListenersOfAnyVersion(t *testing.T) {
	env := parse(`EMQX_LISTENERS__TCP__A__BIND=":1";EMQX_LISTENER__TCP__EXTERNAL=0.0.0.0:2;EMQX_DASHBOARD__LISTENER__HTTP=3;` +
		`EMQX_LISTENERS__WS__A__BIND=4;EMQX_LISTENERS__WS__A__ENABLE=false;EMQX_LISTENERS__SSL__A__BIND=65536;EMQX_MQTT__MAX_INFLIGHT=5`)
	want := map[int]string{1: "EMQX_LISTENERS__TCP__A__BIND", 2: "EMQX_LISTENER__TCP__EXTERNAL", 3: "EMQX_DASHBOARD__LISTENER__HTTP"}
	if got := env.ConfiguredPorts(); !maps.EqualFunc(got, want, func(l Listener, from string) bool { return l.From == from }) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheManualRPCPortHasTwoNamesAndADefault(t *testing.T) {
	for variables, want := range map[string]int{
		"": 5369, "EMQX_RPC__SERVER_PORT=x": 5369, `EMQX_RPC__SERVER_PORT="6000"`: 6000, "EMQX_RPC__TCP_SERVER_PORT=6001": 6001,
	} {
		if got := parse(variables).ManualRPCPort(); got != want {
			t.Errorf("%s: %d, want %d", variables, got, want)
		}
	}
}

func TestSecretsAreNotNetworkSettings(t *testing.T) {
	for name, want := range map[string]bool{
		"EMQX_NODE__NAME": true, "EMQX_LISTENERS__TCP__DEFAULT__BIND": true, "EMQX_LISTENER__TCP__EXTERNAL": true,
		"EMQX_NODE__COOKIE": false, "EMQX_DASHBOARD__DEFAULT_PASSWORD": false, "EMQX_LISTENER__SSL__EXTERNAL__KEY_PASSWORD": false,
		"EMQX_LISTENERS__SSL__DEFAULT": false, // an object may contain the password of a key
	} {
		if got := IsNetworkSetting(name); got != want {
			t.Errorf("%s: %t, want %t", name, got, want)
		}
	}
}
