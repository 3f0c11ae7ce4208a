package validate_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	rbac "k8s.io/api/rbac/v1"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheChartChoosesTheSourceOfEndpoints(t *testing.T) {
	for values, want := range map[string]string{
		``:                           "kubernetes /emqx-headless:1883",
		`emqx: {namespace: brokers}`: "kubernetes brokers/emqx-headless:1883",
		`edge: {config: {upstreams: {emqx: {kubernetes: {service: own, port: mqtt}}}}}`: "kubernetes /own:mqtt",
		`discovery: dns`: "dns emqx-headless:1883",
		`{discovery: dns, emqx: {namespace: brokers}}`:                         "dns emqx-headless.brokers:1883",
		`emqx: {service: emqx-headless.brokers.svc}`:                           "dns emqx-headless.brokers.svc:1883",
		`edge: {config: {upstreams: {emqx: {dns: {name: own, port: 1884}}}}}`:  "dns own:1884",
		`edge: {config: {upstreams: {emqx: {endpoints: [{address: "a:1"}]}}}}`: "",
	} {
		u := instanceNamed(t, install(t, values), "Deployment mqedge").config.Upstreams["emqx"]
		var got string
		if k := u.Kubernetes; k != nil {
			got += fmt.Sprintf("kubernetes %s/%s:%s", k.Namespace, k.Service, k.Port)
		}
		if u.DNS != nil {
			got += fmt.Sprintf("dns %s:%d", u.DNS.Name, u.DNS.Port)
		}
		if got != want {
			t.Errorf("%q: the source is %q, want %q", values, got, want)
		}
	}
}

func TestOnlyPodsThatUseTheAPIGetRoles(t *testing.T) {
	workload := read(t, "testdata/emqx/workload.yaml")
	for name, made := range map[string]objects{
		"helm with DNS":    install(t, read(t, "testdata/values/dns.yaml")),
		"helm with agents": install(t, "agent: {enabled: true}"),
		"helm local":       install(t, "{edge: {enabled: false}, sidecar: {enabled: true, hookServer: {container: a, port: 1}}}"),
		"kustomize agents": decode(t, kustomize(t, kubernetes+"/agents")),
		"kustomize local":  buildWith(t, workload, "sidecar", "sidecar-local"),
	} {
		for object := range made {
			if strings.HasPrefix(object, "Role") {
				t.Errorf("%s has the %s", name, object)
			}
		}
	}
}

func TestTheSidecarUsesTheServiceAccountOfEMQX(t *testing.T) {
	workload := strings.Replace(read(t, "testdata/emqx/workload.yaml"), "automountServiceAccountToken: false", "serviceAccountName: broker", 1)
	made := patched(t, workload, "sidecar: {enabled: true, serviceAccount: broker, hookServer: {namespace: hooks}}")
	p := instanceNamed(t, made, "Deployment emqx")
	if k := p.config.Upstreams["hooks"].Kubernetes; k == nil || k.Namespace != "hooks" {
		t.Fatalf("the sidecar watches %v", k)
	}
	checkAccessToTheAPI(t, made, p)
}

func TestAnUpgradeFindsTheServiceAccountOfRunningSidecars(t *testing.T) {
	pods := parse[*core.PodList](t, `items:
  - spec: {serviceAccountName: broker, volumes: [{name: a, emptyDir: {}}, {name: b, configMap: {name: mqedge-sidecar}}]}
  - spec: {serviceAccountName: other, volumes: [{name: a, configMap: {name: other}}]}`)
	for values, want := range map[string]string{"sidecar: {enabled: true}": "broker", "sidecar: {enabled: true, serviceAccount: own}": "own"} {
		manifests, _, err := release{values: values, cluster: objects{"Pod ": pods}}.render(t)
		must.Succeed(t, err)
		if got := get[rbac.RoleBinding](t, decode(t, manifests), "RoleBinding", "mqedge-sidecar").Subjects[0].Name; got != want {
			t.Errorf("%s: the Role is bound to %s, want %s", values, got, want)
		}
	}
}

// checkAccessToTheAPI checks that an instance with the source kubernetes has a token, the permission and a way to the API server.
func checkAccessToTheAPI(t *testing.T, made objects, p instance) {
	t.Helper()
	for name, u := range p.config.Upstreams {
		if u.Kubernetes == nil {
			continue
		}
		mounted := slices.ContainsFunc(p.container.VolumeMounts, func(m core.VolumeMount) bool {
			return m.MountPath == "/var/run/secrets/kubernetes.io/serviceaccount"
		})
		if auto := p.pod.AutomountServiceAccountToken; !mounted && auto != nil && !*auto {
			t.Errorf("%s has no token", p.name)
		}
		want := []rbac.PolicyRule{{APIGroups: []string{"discovery.k8s.io"}, Resources: []string{"endpointslices"}, Verbs: []string{"list", "watch"}}}
		if got := rulesOf(t, made, cmp.Or(p.pod.ServiceAccountName, "default"), cmp.Or(u.Kubernetes.Namespace, "default")); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: for the upstream %s it has the rules %v, want %v", p.name, name, got, want)
		}
		_, owner, _ := strings.Cut(p.name, " ")
		if policy, ok := made["NetworkPolicy "+owner].(*networking.NetworkPolicy); ok && (!allowsEgress(policy, 443) || !allowsEgress(policy, 6443)) {
			t.Errorf("%s: its network policy blocks the API server", p.name)
		}
	}
}

// rulesOf returns what a service account of the namespace default may do in a namespace.
func rulesOf(t *testing.T, made objects, account, namespace string) []rbac.PolicyRule {
	t.Helper()
	var rules []rbac.PolicyRule
	for _, o := range made {
		binding, ok := o.(*rbac.RoleBinding)
		if !ok || cmp.Or(binding.Namespace, "default") != namespace {
			continue
		}
		role := get[rbac.Role](t, made, "Role", binding.RoleRef.Name)
		if s := binding.Subjects[0]; s.Name == account && cmp.Or(s.Namespace, namespace) == "default" && role.Namespace == binding.Namespace {
			rules = append(rules, role.Rules...)
		}
	}
	return rules
}

// allowsEgress reports whether a policy allows connections to a port of any address.
func allowsEgress(policy *networking.NetworkPolicy, port int32) bool {
	return !slices.Contains(policy.Spec.PolicyTypes, networking.PolicyTypeEgress) ||
		slices.ContainsFunc(policy.Spec.Egress, func(rule networking.NetworkPolicyEgressRule) bool {
			return rule.To == nil && slices.ContainsFunc(rule.Ports, func(p networking.NetworkPolicyPort) bool { return p.Port.IntVal == port })
		})
}

func TestTheDefaultsWatchAndReload(t *testing.T) {
	for _, made := range []objects{
		decode(t, kustomize(t, kubernetes)),
		patched(t, read(t, "testdata/emqx/workload.yaml"), "sidecar: {enabled: true}"),
	} {
		get[core.ServiceAccount](t, made, "ServiceAccount", instanceNamed(t, made, "Deployment mqedge").pod.ServiceAccountName)
		for _, p := range instances(t, made) {
			if !p.config.AutoReload {
				t.Errorf("%s does not reload its configuration", p.name)
			}
			for name, u := range p.config.Upstreams {
				if u.Kubernetes == nil {
					t.Errorf("%s: the upstream %s does not watch a Service", p.name, name)
				}
			}
		}
	}
}

func TestTerminatingPodsOutlastTheirDrain(t *testing.T) {
	made := decode(t, kustomize(t, kubernetes))
	edge, sidecar := instanceNamed(t, made, "Deployment mqedge"), instanceNamed(t, made, "StatefulSet emqx")
	brokerSleep, err := strconv.Atoi(sidecar.pod.Containers[0].Lifecycle.PreStop.Exec.Command[1])
	must.Succeed(t, err)
	hooks := get[apps.Deployment](t, decode(t, kustomize(t, kubernetes+"/hookserver")), "Deployment", "hookserver").Spec.Template.Spec
	for name, c := range map[string]struct {
		sleep, grace int64
		drain, stop  time.Duration
	}{
		"EMQX": {int64(brokerSleep), *sidecar.pod.TerminationGracePeriodSeconds, edge.config.Drain.Over, sidecar.config.Drain.Deadline + 30*time.Second},
		"a hook server": {
			hooks.Containers[0].Lifecycle.PreStop.Sleep.Seconds, *hooks.TerminationGracePeriodSeconds,
			sidecar.config.Upstreams["hooks"].ExHook.Timeout, 10 * time.Second,
		},
	} {
		sleep, grace := time.Duration(c.sleep)*time.Second, time.Duration(c.grace)*time.Second
		if sleep < c.drain+5*time.Second || grace < sleep+c.stop {
			t.Errorf("%s sleeps for %v of %v, but needs %v to be drained and %v to stop", name, sleep, grace, c.drain, c.stop)
		}
	}
}
