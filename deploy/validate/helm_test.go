package validate_test

import (
	"reflect"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
)

// install returns the objects of the chart.
func install(t *testing.T, values string) objects {
	t.Helper()
	manifests, err := render(t, values)
	must(t, err)
	return decode(t, manifests)
}

func TestTheChartNamesWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		`edge: {replica: 3}`:                                                    "'replica' not allowed",
		`edge: {config: {admin: {bind: ""}}}`:                                   "'admin' not allowed", // the liveness probe would fail
		`sidecar: {target: pod}`:                                                "/sidecar/target",
		`agent: {enabled: true}`:                                                "mqedge keygen",
		`edge: {config: {upstreams: {next: {tries: 1}}}}`:                       "set emqx.ports.next",
		`edge: {config: {listeners: {wss: {bind: 8084}}}}`:                      "listeners.wss.bind has no port",
		`edge: {config: {listeners: {wss: null, mqtts: null}}}`:                 "none that clients can reach",
		`sidecar: {enabled: true, hookServer: {container: hooks}}`:              "the same port",
		`{edge: {enabled: false}, agent: {enabled: true}, gossip: {secret: s}}`: "gossip.join is empty",
	} {
		if _, err := render(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
}

func TestAChangedConfigurationReplacesPodsOnlyOnRequest(t *testing.T) {
	for values, want := range map[string]bool{"": false, "restartOnChange: true\n": true} {
		before := get[apps.Deployment](t, install(t, values), "Deployment", "mqedge")
		after := get[apps.Deployment](t, install(t, values+"edge: {config: {log: {level: debug}}}"), "Deployment", "mqedge")
		if replaced := !reflect.DeepEqual(before.Spec.Template, after.Spec.Template); replaced != want {
			t.Errorf("%q: pods are replaced: %v, want %v", values, replaced, want)
		}
	}
}

func TestAgentsAnnounceWhatTheEdgesUse(t *testing.T) {
	announced, used := map[string]string{}, map[string]string{}
	for _, p := range instances(t, install(t, read(t, "testdata/values/everything.yaml"))) {
		for _, a := range p.config.Gossip.Announce {
			announced[a.Service] = a.SendProxy
		}
		for _, u := range p.config.Upstreams {
			used[u.Gossip] = u.SendProxy
		}
	}
	if len(used) != 2 || !reflect.DeepEqual(announced, used) {
		t.Errorf("agents announce %v, but edges use %v", announced, used)
	}
}
