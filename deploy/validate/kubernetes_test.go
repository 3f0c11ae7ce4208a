package validate_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/mqedge/mqedge/internal/test/must"
)

const kubernetes = "../kubernetes"

// eachSetup runs a test for the kustomizations that users apply, and for the chart with each file of testdata/values.
func eachSetup(t *testing.T, test func(*testing.T, objects)) {
	t.Helper()
	for _, dir := range []string{".", "edge", "agents", "operator", "operator-3"} {
		t.Run("kustomize "+dir, func(t *testing.T) { test(t, buildWith(t, kustomize(t, filepath.Join(kubernetes, dir)), "monitoring")) })
	}
	files, err := os.ReadDir("testdata/values")
	must.Succeed(t, err)
	for _, f := range files {
		t.Run("helm "+f.Name(), func(t *testing.T) { test(t, install(t, read(t, "testdata/values/"+f.Name()))) })
	}
}

func TestClientsReachEveryListenerOfTheEdges(t *testing.T) {
	eachSetup(t, func(t *testing.T, made objects) {
		for _, p := range instances(t, made) {
			if p.name == "Deployment mqedge" {
				checkListeners(t, made, p)
			}
		}
	})
}

func checkListeners(t *testing.T, made objects, p instance) {
	t.Helper()
	service := get[core.Service](t, made, "Service", "mqedge").Spec
	policy := get[networking.NetworkPolicy](t, made, "NetworkPolicy", "mqedge").Spec
	pod := labels.Set(get[apps.Deployment](t, made, "Deployment", "mqedge").Spec.Template.Labels)
	for _, selector := range []labels.Set{service.Selector, policy.PodSelector.MatchLabels} {
		if len(selector) == 0 || !selector.AsSelector().Matches(pod) {
			t.Errorf("%v does not select the edges, which have %v", selector, pod)
		}
	}
	for name, l := range p.config.Listeners {
		for _, bind := range l.Bind {
			_, port, _ := net.SplitHostPort(bind)
			if !slices.ContainsFunc(service.Ports, func(s core.ServicePort) bool {
				return containerPort(p.container, s.TargetPort.String()) == port && strconv.Itoa(int(s.Port)) == port
			}) {
				t.Errorf("the service has no port %s for %s", port, name)
			}
			if !slices.ContainsFunc(policy.Ingress[0].Ports, func(n networking.NetworkPolicyPort) bool { return n.Port.String() == port }) {
				t.Errorf("the network policy does not allow port %s for %s", port, name)
			}
		}
	}
	if service.ExternalTrafficPolicy != core.ServiceExternalTrafficPolicyLocal {
		t.Error("EMQX would see the addresses of nodes instead of clients")
	}
}

// Not all network plugins resolve the names of ports, least of all those of sidecars.
func TestPoliciesUsePortNumbersAndProtectTheAdminAddress(t *testing.T) {
	eachSetup(t, func(t *testing.T, made objects) {
		for name, o := range made {
			policy, ok := o.(*networking.NetworkPolicy)
			if !ok {
				continue
			}
			check := func(ports []networking.NetworkPolicyPort, peers []networking.NetworkPolicyPeer) {
				for _, p := range ports {
					if p.Port.IntVal == 0 || p.Port.IntVal == 9901 && len(peers) == 0 {
						t.Errorf("%s allows port %s for the peers %v", name, p.Port, peers)
					}
				}
			}
			for _, rule := range policy.Spec.Ingress {
				check(rule.Ports, rule.From)
			}
			for _, rule := range policy.Spec.Egress {
				check(rule.Ports, rule.To)
			}
		}
	})
}

// An edge may need the agents to become ready, and they find it through the gossip Service.
func TestMembersJoinEdgesThatAreNotReady(t *testing.T) {
	for name, made := range map[string]objects{
		"agents":           decode(t, kustomize(t, kubernetes+"/agents")),
		"helm":             install(t, ""),
		"helm with agents": install(t, read(t, "testdata/values/everything.yaml")),
	} {
		t.Run(name, func(t *testing.T) {
			for _, p := range instances(t, made) {
				checkJoin(t, made, p)
			}
		})
	}
}

func checkJoin(t *testing.T, made objects, p instance) {
	t.Helper()
	for _, name := range p.config.Gossip.Join {
		host, port, _ := net.SplitHostPort(name)
		s := get[core.Service](t, made, "Service", host)
		if s.Spec.ClusterIP != core.ClusterIPNone || !s.Spec.PublishNotReadyAddresses {
			t.Errorf("%s: %s is not a headless service for all pods", p.name, host)
		}
		if !slices.ContainsFunc(s.Spec.Ports, func(s core.ServicePort) bool { return strconv.Itoa(int(s.Port)) == port }) {
			t.Errorf("%s: %s has no port %s", p.name, host, port)
		}
	}
}

// The scheduler ignores all constraints for a node that lacks the label of one.
func TestEdgesAreSpreadOverNodesWithoutZones(t *testing.T) {
	for _, made := range []objects{install(t, ""), decode(t, kustomize(t, kubernetes))} {
		pod := instanceNamed(t, made, "Deployment mqedge").pod
		if c := pod.TopologySpreadConstraints; len(c) != 1 || c[0].TopologyKey != core.LabelHostname {
			t.Errorf("want one constraint, for host names: %v", c)
		}
		if a := pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution; a[0].PodAffinityTerm.TopologyKey != core.LabelTopologyZone {
			t.Errorf("edges do not prefer different zones: %v", a)
		}
	}
}

func TestMonitorsUseExistingPorts(t *testing.T) {
	for _, made := range []objects{
		buildWith(t, kustomize(t, kubernetes), "monitoring"),
		patched(t, read(t, "testdata/emqx/workload.yaml"), read(t, "testdata/values/everything.yaml")),
	} {
		for _, name := range []string{"mqedge", "mqedge-sidecar"} {
			port := *get[monitoring.PodMonitor](t, made, "PodMonitor", name).Spec.PodMetricsEndpoints[0].Port
			if !slices.ContainsFunc(instances(t, made), func(p instance) bool { return containerPort(p.container, port) == "9901" }) {
				t.Errorf("%s: no container has the port %s", name, port)
			}
		}
	}
}

func TestMistakesInManifestsAreFound(t *testing.T) {
	text, err := os.ReadFile(kubernetes + "/edge/deployment.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{
		strings.Replace(string(text), "replicas: 2", "replica: 2", 1),
		strings.Replace(string(text), "replicas: 2", "replicas: two", 1),
		strings.Replace(string(text), "replicas: 2", "replicas: 2\n  replicas: 3", 1),
	} {
		if yaml.UnmarshalStrict([]byte(bad), new(apps.Deployment)) == nil {
			t.Error("a mistake was not found")
		}
	}
}
