package validate_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheSidecarFitsEveryWayToRunEMQX(t *testing.T) {
	deployment, operator := read(t, "testdata/emqx/workload.yaml"), read(t, "testdata/emqx/operator.yaml")
	for _, c := range []struct {
		target, manifest string
		components       []string
		sidecars         int
	}{
		{"deployment", deployment, []string{"sidecar"}, 1},
		{"statefulset", strings.Replace(deployment, "kind: Deployment", "kind: StatefulSet", 1), []string{"sidecar"}, 1},
		{"operator", operator, []string{"sidecar"}, 1},
		{"operator-with-replicants", operator, []string{"sidecar", "sidecar-replicants"}, 2},
		{"operator-with-replicants", strings.Replace(operator, "/v2", "/v3beta1", 1), []string{"sidecar", "sidecar-replicants"}, 2},
	} {
		values := fmt.Sprintf("edge: {enabled: false}\nsidecar:\n  enabled: true\n  target: %s\n", c.target)
		for name, made := range map[string]objects{
			"kustomize":       buildWith(t, c.manifest, c.components...),
			"kustomize local": buildWith(t, c.manifest, append(c.components, "sidecar-local")...),
			"helm":            patched(t, c.manifest, values),
			"helm local":      patched(t, c.manifest, values+"  hookServer: {container: hookserver, port: 9001}"),
		} {
			t.Run(c.target+" "+name, func(t *testing.T) {
				sidecars := instances(t, made)
				if len(sidecars) != c.sidecars {
					t.Errorf("%d sidecars, want %d", len(sidecars), c.sidecars)
				}
				for _, p := range sidecars {
					checkPod(t, made, p)
					checkSidecar(t, p)
					if strings.HasSuffix(name, "local") {
						checkLocalHookServer(t, p)
					}
				}
			})
		}
	}
}

// EMQX calls the old port until it is patched again, while the sidecar loads the new file at once.
func TestANewPortDoesNotMoveTheListenerOfARunningSidecar(t *testing.T) {
	made := patched(t, read(t, "testdata/emqx/workload.yaml"), "sidecar: {enabled: true}")
	maps.Copy(made, install(t, "sidecar: {enabled: true, port: 9100}"))
	checkSidecar(t, instanceNamed(t, made, "Deployment emqx"))
}

// patched installs the chart, and applies its patch to a manifest with the libraries of `kubectl patch`.
func patched(t *testing.T, manifest, values string) objects {
	t.Helper()
	made := install(t, values)
	patch, err := yaml.YAMLToJSON([]byte(get[core.ConfigMap](t, made, "ConfigMap", "mqedge-sidecar").Data["patch"]))
	must.Succeed(t, err)
	object, err := yaml.YAMLToJSON([]byte(manifest))
	must.Succeed(t, err)
	if strings.Contains(manifest, "kind: EMQX") {
		object, err = parse[jsonpatch.Patch](t, string(patch)).Apply(object)
	} else {
		object, err = strategicpatch.StrategicMergePatch(object, patch, apps.StatefulSet{}) // a Deployment has the same pod template
	}
	must.Succeed(t, err)
	maps.Copy(made, decode(t, string(object)))
	return made
}

func checkSidecar(t *testing.T, p instance) {
	t.Helper()
	c := p.container
	if c.RestartPolicy == nil || *c.RestartPolicy != core.ContainerRestartPolicyAlways || c.StartupProbe == nil {
		t.Errorf("%s: EMQX does not start after the sidecar", p.name)
	}
	if c.SecurityContext.RunAsUser == nil {
		t.Errorf("%s: the sidecar would not start in a pod that runs as root", p.name)
	}
	if c.ReadinessProbe != nil {
		t.Errorf("%s: a readiness probe would take EMQX out of its Services", p.name)
	}
	for _, want := range []core.EnvVar{
		{Name: "OWN", Value: "kept"},
		{Name: "EMQX_EXHOOK__SERVERS__1__NAME", Value: "hooks"},
		{Name: "EMQX_EXHOOK__SERVERS__1__URL", Value: "http://" + p.config.Listeners["hooks"].Bind[0]},
		{Name: "EMQX_EXHOOK__SERVERS__1__FAILED_ACTION", Value: "deny"},
		{Name: "EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT", Value: "2s"},
	} {
		if !slices.Contains(p.pod.Containers[0].Env, want) {
			t.Errorf("%s: EMQX lacks %s=%s", p.name, want.Name, want.Value)
		}
	}
	if len(p.pod.InitContainers) != 3 || !slices.ContainsFunc(p.pod.Volumes, func(v core.Volume) bool { return v.Name == "own" }) {
		t.Errorf("%s: the pod has lost a container or volume", p.name)
	}
}

// Sidecars stop in reverse order, so mqedge can deliver its queued notifications before the hook server stops.
func checkLocalHookServer(t *testing.T, p instance) {
	t.Helper()
	var order []string
	for _, c := range p.pod.InitContainers {
		order = append(order, c.Name)
	}
	if want := []string{"prepare", "hookserver", "mqedge"}; !slices.Equal(order, want) {
		t.Errorf("%s: containers start as %q, want %q", p.name, order, want)
	}
	if u := p.config.Upstreams["hooks"]; u.DNS != nil || u.Kubernetes != nil || len(u.Endpoints) != 1 || u.Endpoints[0].Address != "127.0.0.1:9001" {
		t.Errorf("%s: calls go to %v, %v and %v", p.name, u.Endpoints, u.DNS, u.Kubernetes)
	}
}
