package validate_test

import (
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	core "k8s.io/api/core/v1"

	"github.com/mqedge/mqedge/internal/test/must"
)

const dashboardPassword = "EMQX_DASHBOARD__DEFAULT_PASSWORD"

func TestKubernetesDefaultsCheckDeliveryAndNeitherRebalanceNorHedge(t *testing.T) {
	for setup, made := range map[string]objects{
		"manifests":             decode(t, kustomize(t, kubernetes)),
		"manifests with agents": decode(t, kustomize(t, kubernetes+"/agents")),
		"chart":                 patched(t, read(t, "testdata/emqx/workload.yaml"), "sidecar: {enabled: true}"),
		"chart with agents":     install(t, "agent: {enabled: true}"),
		"chart with one edge":   install(t, "edge: {replicas: 1}"),
	} {
		for _, p := range instances(t, made) {
			for name, u := range p.config.Upstreams {
				at := setup + ": " + p.name + ": upstream " + name
				if u.Rebalance.DisconnectsPerSecond != 0 {
					t.Errorf("%s disconnects healthy devices to rebalance", at)
				}
				if u.ExHook == nil && u.Health.Delivery == nil {
					t.Errorf("%s lacks the delivery check", at)
				}
				if u.ExHook != nil && u.ExHook.HedgeAfter != 0 {
					t.Errorf("%s can send one login to two hook servers", at)
				}
			}
		}
	}
}

func TestTheChartsDeliveryCheckTakesTheLoginOfTheREADME(t *testing.T) {
	_, section, _ := strings.Cut(read(t, chart+"/README.md"), "## The delivery check")
	_, example, _ := strings.Cut(section, "```yaml\n")
	values, _, _ := strings.Cut(example, "```")
	for name, u := range instanceNamed(t, install(t, values), "Deployment mqedge").config.Upstreams {
		if login := u.Health.Delivery; login.Username != "mqedge" || login.Password != "test" {
			t.Errorf("the check of %s logs in as %q with %q, want mqedge with the password of the Secret", name, login.Username, login.Password)
		}
	}
}

func TestTheChartsDeliveryCheckCanBeTurnedOff(t *testing.T) {
	const values = "edge: {config: {upstreams: {emqx: {health: {delivery: null}}, emqx-ws: {health: {delivery: null}}}}}"
	for name, u := range instanceNamed(t, install(t, values), "Deployment mqedge").config.Upstreams {
		if u.Health.Delivery != nil {
			t.Errorf("%s still has the delivery check", name)
		}
	}
}

func TestEMQXInKubernetesTakesItsDashboardPasswordFromASecret(t *testing.T) {
	isRequiredSecret := func(e core.EnvVar) bool {
		return e.Name == dashboardPassword && e.ValueFrom != nil && e.ValueFrom.SecretKeyRef.Optional == nil
	}
	for dir, workload := range map[string]string{".": "StatefulSet emqx", "operator": "EMQX emqx", "operator-3": "EMQX emqx"} {
		pods := podsOf(decode(t, kustomize(t, kubernetes+"/"+dir))[workload])
		if len(pods) == 0 {
			t.Errorf("%s has no %s", dir, workload)
		}
		for _, pod := range pods {
			if !slices.ContainsFunc(pod.Containers[0].Env, isRequiredSecret) {
				t.Errorf("%s: EMQX can start with its default password", dir)
			}
		}
	}
}

// A site that upgrades meets this error before its ports move to loopback, so the error must name LISTEN_IP.
func TestComposeRequiresADashboardPasswordAndNamesLISTENIP(t *testing.T) {
	previous := slices.DeleteFunc(slices.Clone(environment), func(v string) bool { return strings.HasPrefix(v, dashboardPassword) })
	for _, name := range []string{"cluster", "with hooks", "EMQX hosts", "with sidecar"} {
		_, err := composeWith(projects[name], previous)
		if err == nil || !strings.Contains(err.Error(), dashboardPassword) || !strings.Contains(err.Error(), "LISTEN_IP") {
			t.Errorf("%s: got %v, want an error that names %s and LISTEN_IP", name, err, dashboardPassword)
		}
	}
}

func TestComposeOpensOnlyTheDevicesPortsAndOnlyOnRequest(t *testing.T) {
	for name, want := range map[string][]string{
		"cluster": {"1883", "8083", "8084", "8883"}, "with hooks": {"1883", "8083", "8084", "8883"},
		"EMQX hosts": {"21871", "21872"}, "with sidecar": {"21871", "21872"},
	} {
		if got := publicPorts(t, compose(t, projects[name])); got != nil {
			t.Errorf("%s: by default, other hosts reach the ports %v", name, got)
		}
		public := must.Value(composeWith(projects[name], append(slices.Clone(environment), "LISTEN_IP=0.0.0.0")))(t)
		if got := publicPorts(t, public); !slices.Equal(got, want) {
			t.Errorf("%s: with LISTEN_IP, other hosts reach the ports %v, want %v", name, got, want)
		}
	}
}

// publicPorts returns the published ports, and those of EMQX on the host's network, unless they are on loopback.
func publicPorts(t *testing.T, project *types.Project) []string {
	t.Helper()
	hosts := make(map[string]string) // By port.
	for _, s := range project.Services {
		for _, p := range s.Ports {
			hosts[p.Published] = p.HostIP
		}
		if s.NetworkMode != "host" || !strings.HasPrefix(s.Image, "emqx/") {
			continue
		}
		for _, variable := range []string{"EMQX_LISTENERS__TCP__DEFAULT__BIND", "EMQX_DASHBOARD__LISTENERS__HTTP__BIND"} {
			host, port, err := net.SplitHostPort(strings.Trim(*s.Environment[variable], `"`))
			must.Succeed(t, err)
			hosts[port] = host
		}
	}
	maps.DeleteFunc(hosts, func(_, host string) bool { return host == "127.0.0.1" })
	return slices.Sorted(maps.Keys(hosts))
}

// An agent that has stopped cannot withdraw a node, so the edges would send it clients until their checks fail.
func TestComposeStopsTheAgentAfterEMQX(t *testing.T) {
	for _, name := range []string{"EMQX hosts", "with sidecar"} {
		for _, s := range compose(t, projects[name]).Services {
			if _, ordered := s.DependsOn["agent"]; !ordered && strings.HasPrefix(s.Image, "emqx/") {
				t.Errorf("%s: %s does not depend on the agent", name, s.Name)
			}
		}
	}
}

func TestEveryComposeServiceHasItsOwnStateVolume(t *testing.T) {
	for name, files := range projects {
		owners := make(map[string]string)
		for _, s := range compose(t, files).Services { // This omits the spares, which must share a volume.
			if !strings.HasPrefix(s.Image, "mqedge:") {
				continue
			}
			i := slices.IndexFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Target == imageStateDirectory && !v.ReadOnly })
			if i < 0 {
				t.Fatalf("%s: %s has no writable state directory", name, s.Name)
			}
			volume := s.Volumes[i].Source
			if other := owners[volume]; other != "" {
				t.Errorf("%s: %s and %s share the volume %s", name, s.Name, other, volume)
			}
			owners[volume] = s.Name
		}
	}
}
