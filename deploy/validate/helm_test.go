package validate_test

import (
	"reflect"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mqedge/mqedge/internal/test/must"
)

// install returns the objects of the chart.
func install(t *testing.T, values string) objects {
	t.Helper()
	manifests, err := render(t, values)
	must.Succeed(t, err)
	return decode(t, manifests)
}

func TestTheChartNamesWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		`edge: {replica: 3}`:                                                        "'replica' not allowed",
		`edge: {config: {admin: {bind: ""}}}`:                                       "'admin' not allowed", // the liveness probe would fail
		`sidecar: {target: pod}`:                                                    "/sidecar/target",
		`{agent: {enabled: true}, gossip: {enabled: false}}`:                        "gossip.enabled is false",
		`{edge: {enabled: false}, agent: {enabled: true}, gossip: {join: ["a:1"]}}`: "gossip.secret is empty",
		`edge: {maxSurge: 0}`:                                                       "/edge/maxSurge",
		`edge: {config: {upstreams: {next: {tries: 1}}}}`:                           "set emqx.ports.next",
		`edge: {config: {listeners: {wss: {bind: 8084}}}}`:                          "listeners.wss.bind has no port",
		`edge: {config: {listeners: {wss: null, mqtts: null}}}`:                     "none that clients can reach",
		`sidecar: {enabled: true, hookServer: {container: hooks}}`:                  "the same port",
		`{edge: {enabled: false}, agent: {enabled: true}, gossip: {secret: s}}`:     "gossip.join is empty",
	} {
		if _, err := render(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
}

func TestTheChartNamesMistakesInEveryConfiguration(t *testing.T) {
	for values, want := range map[string]string{
		`edge: {config: {listeners: {mqtts: {max_conections: 5}}}}`:                "'max_conections' not allowed",
		`edge: {config: {upstreams: {emqx: {balance: least_con}}}}`:                "/edge/config/upstreams/emqx/balance",
		`edge: {config: {upstreams: {emqx: {connect_timeout: 5}}}}`:                "/edge/config/upstreams/emqx/connect_timeout",
		`edge: {config: {upstreams: {emqx: {tries: "3"}}}}`:                        "/edge/config/upstreams/emqx/tries",
		`edge: {config: {listeners: {mqtts: {upstream: emxq}}}}`:                   "edge.config.listeners.mqtts.upstream: there is no upstream emxq",
		`edge: {config: {listeners: {wss: {routes: [{upstream: next}]}}}}`:         "edge.config.listeners.wss.routes[0].upstream",
		`edge: {config: {listeners: {wss: {deny_file: /secrets/lists/deny}}}}`:     "set edge.secrets.lists",
		`agent: {config: {gossip: {lable: a}}}`:                                    "'lable' not allowed",
		`sidecar: {config: {upstreams: {hooks: {exhook: {timout: 1s}}}}}`:          "'timout' not allowed",
		`sidecar: {enabled: true, config: {listeners: {more: {upstream: hooks}}}}`: "sidecar.config.listeners.more.bind is missing",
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
		for _, p := range instances(t, install(t, values+"agent: {enabled: true}")) {
			if p.config.AutoReload == want {
				t.Errorf("%q: %s has auto_reload: %v", values, p.name, p.config.AutoReload)
			}
		}
	}
}

func TestChangesThatAReloadCannotApplyReplacePods(t *testing.T) {
	before := get[apps.Deployment](t, install(t, ""), "Deployment", "mqedge")
	for _, values := range []string{
		`edge: {config: {listeners: {mqtts: {bind: "[::]:8884"}}}}`, `edge: {drain: {overSeconds: 90}}`, `edge: {secrets: {devices: device-ca}}`,
		`edge: {env: [{name: A, value: b}]}`, `gossip: {secret: mqedge-gossip}`, `discovery: dns`,
	} {
		if after := get[apps.Deployment](t, install(t, values), "Deployment", "mqedge"); reflect.DeepEqual(before.Spec.Template, after.Spec.Template) {
			t.Errorf("%s replaces no pod", values)
		}
	}
}

func TestMaxSurgeIsANumberOrAPercentage(t *testing.T) {
	for values, want := range map[string]intstr.IntOrString{
		"": intstr.FromInt32(1), "edge: {maxSurge: 3}": intstr.FromInt32(3), "edge: {maxSurge: 100%}": intstr.FromString("100%"),
	} {
		if got := get[apps.Deployment](t, install(t, values), "Deployment", "mqedge").Spec.Strategy.RollingUpdate.MaxSurge; *got != want {
			t.Errorf("%q: maxSurge is %v", values, got)
		}
	}
}

func TestTheNotesFitTheRelease(t *testing.T) {
	const sidecar = "sidecar: {enabled: true, target: deployment"
	operator := objects{"Service emqx-headless": &core.Service{Spec: core.ServiceSpec{Selector: map[string]string{"apps.emqx.io/instance": "emqx"}}}}
	for want, r := range map[string]release{
		"patch deployment emqx-deployment --patch-file": {values: sidecar + ", workload: emqx-deployment}"},
		`patch deployment "$workload" --patch-file`:     {values: sidecar + "}"},
		"have the service account broker":               {values: sidecar + ", serviceAccount: broker}"},
		"sleeps for 130 s, and a grace period of 180 s": {values: "edge: {drain: {overSeconds: 120}}"},
		"Argo CD":        {},
		"emqx-listeners": {cluster: operator},
	} {
		_, notes, err := r.render(t)
		must.Succeed(t, err)
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}

// With --reuse-values, Helm uses the defaults of the installed chart, which may lack values.
func TestAnUpgradeCanReuseThePreviousValues(t *testing.T) {
	for _, file := range []string{"defaults.yaml", "custom.yaml", "everything.yaml"} {
		manifests, _, err := release{values: read(t, "testdata/values/"+file), defaults: "testdata/previous-values.yaml"}.render(t)
		must.Succeed(t, err)
		made := decode(t, manifests)
		for _, p := range instances(t, made) {
			checkPod(t, made, p)
		}
		if u := instanceNamed(t, made, "Deployment mqedge").config.Upstreams["emqx"]; u.Kubernetes != nil {
			t.Errorf("%s: the upgrade has changed the source to %v", file, u.Kubernetes)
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
