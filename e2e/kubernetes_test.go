package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/discovery/kubernetes/kubetest"
	"github.com/mqedge/mqedge/internal/test/must"
)

const fromKubernetes = "kubernetes: {service: emqx}"

// startInPod starts an edge whose API server is api.
func startInPod(t *testing.T, api *kubetest.Server, config string) *upgradable {
	t.Helper()
	e := newUpgradable(t, config)
	e.cmd.Env = append(e.cmd.Env, api.Environ()...)
	e.launch()
	e.awaitReady()
	e.awaitReadyz() // The first answer of the API server has arrived.
	return e
}

func startPod(t *testing.T, name string) kubetest.Pod {
	t.Helper()
	return kubetest.Pod{Name: name, UID: "first-" + name, Address: startFake(t, acknowledge).address()}
}

// awaitPod waits until the status shows a pod with a state and a reason.
func (e *edge) awaitPod(pod kubetest.Pod, state, reason string) {
	e.t.Helper()
	want := regexp.MustCompile(fmt.Sprintf(`%s %s +%s .*\n?.*%s`, pod.Name, pod.Address, state, reason))
	eventually(e.t, func() string {
		if out, _, _ := run(e.t, "status", "--admin", e.admin); !want.MatchString(out) {
			return fmt.Sprintf("the status does not match %s:\n%s", want, out)
		}
		return ""
	})
}

func TestATerminatingPodIsDrainedWithoutACommand(t *testing.T) {
	t.Parallel()
	api, old, next := kubetest.Start(t), startPod(t, "emqx-0"), startPod(t, "emqx-1")
	next.NotServing = true
	api.Put(old, next)
	e := startInPod(t, api, mqttTo("emqx", fromKubernetes))
	e.awaitPod(next, "down", "pod is not serving")
	crowd(t, e.edge, 4)
	e.awaitConnections(old.Address, 4)

	// While no other pod serves, the terminating one keeps its clients and takes new ones.
	old.Terminating = true
	api.Put(old)
	e.awaitLog("pod is terminating", "emqx-0")
	e.awaitPause("no endpoint of emqx")
	connectWithSession(t, e.edge, "late")
	if _, note, _ := run(t, "enable", "emqx-0", "--admin", e.admin); !strings.Contains(note, "is still draining: pod is terminating") {
		t.Errorf("enable does not say that the drain continues: %q", note)
	}

	// A reload and an upgrade keep the pods, even while the API server is away.
	api.Refuse(http.StatusServiceUnavailable, "list")
	e.reload(mqttTo("emqx", "kubernetes: {service: emqx, port: mqtt, namespace: iot}"))
	e.upgrade()
	e.awaitPod(old, "draining", "pod is terminating")
	e.awaitPod(next, "down", "pod is not serving")
	e.awaitConnections(old.Address, 5)

	next.NotServing = false
	api.Put(next)
	api.Refuse(0, "list")
	e.awaitActive("mqtt", 0)
	e.awaitAccess("reason", "endpoint_drained")
	crowd(t, e.edge, 4)
	e.awaitConnections(next.Address, 4)
	e.awaitMetric(`mqedge_upstream_endpoints{state="draining",upstream="emqx"}`, 1)
}

func TestTheStatusSaysWhyThePodsCannotBeFollowed(t *testing.T) {
	t.Parallel()
	api := kubetest.Start(t)
	api.Put(startPod(t, "emqx-0"))
	e := startInPod(t, api, mqttTo("emqx", fromKubernetes))
	awaitError := func(want string) {
		t.Helper()
		eventually(t, func() string {
			out, _, _ := run(t, "status", "--admin", e.admin)
			_, reason, found := strings.Cut(strings.Join(strings.Fields(out), " "), "cannot watch the pods in Kubernetes: ")
			if found != (want != "") || !strings.Contains(reason, want) {
				return fmt.Sprintf("want the error %q in the status:\n%s", want, out)
			}
			return ""
		})
	}
	e.reload(mqttTo("emqx", "kubernetes: {service: emqx, port: mqtts}"))
	awaitError("no TCP port named mqtts")
	api.Refuse(http.StatusForbidden, "list")
	e.reload(mqttTo("emqx", fromKubernetes))
	awaitError("to a Role")
	api.Refuse(0, "list")
	awaitError("")
}

func TestATerminatingPodsClientsMoveLive(t *testing.T) {
	t.Parallel()
	a, b := liveNodes(t)
	api, r := kubetest.Start(t), newLiveRig(t, a, b)
	old := kubetest.Pod{Name: "emqx-0", Address: a.tcp}
	api.Put(old)
	r.configure(strings.Replace(r.config("move: live"), "endpoints: "+endpoints(a.tcp, b.tcp), fromKubernetes, 1))
	r.cmd.Env = append(r.cmd.Env, api.Environ()...)
	r.launch()
	r.awaitReady()
	r.awaitEndpoints("emqx", a.tcp)
	var devices []*liveDevice
	for _, kind := range append(movableKinds(), willKind) { // Only the upstream without WebSocket follows the pods.
		devices = append(devices, r.device("tcp", kind), r.device("tls", kind))
	}
	underTraffic(devices, func() {
		old.Terminating = true
		api.Put(kubetest.Pod{Name: "emqx-1", Address: b.tcp}, old)
		r.awaitLog("live move of clients ended", "endpoint="+a.tcp)
	})
	r.awaitConnections(b.tcp, len(devices))
	r.awaitMetric(`mqedge_live_moves_total{upstream="emqx"}`, float64(len(devices)))
}

func TestAManualDrainEndsWithItsPod(t *testing.T) {
	t.Parallel()
	api, pod := kubetest.Start(t), startPod(t, "emqx-0")
	api.Put(pod, startPod(t, "emqx-1"))
	e := startInPod(t, api, mqttTo("emqx", fromKubernetes))
	for i, target := range [][]string{{"emqx-0"}, {"--host", "emqx-0"}} {
		e.command(append([]string{"drain"}, target...)...)
		e.awaitPod(pod, "draining", "drained by hand")
		pod.UID = fmt.Sprint("successor-", i) // A StatefulSet's pod returns with its name, and here with its address too.
		api.Put(pod)
		e.awaitMetric(`mqedge_upstream_endpoints{state="up",upstream="emqx"}`, 2)
	}
}

func TestATerminatingHookServerGetsCallsOnlyIfNoOtherServes(t *testing.T) {
	t.Parallel()
	api := kubetest.Start(t)
	a, b := startProvider(t, "127.0.0.1:0", "client.authenticate"), startProvider(t, "127.0.0.1:0", "client.authenticate")
	api.Put(kubetest.Pod{Name: "hooks-a", Address: a.addr, Terminating: true})
	e := startInPod(t, api, "listeners:\n  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\nupstreams:\n  hooks: {exhook: {}, "+fromKubernetes+"}\n")
	e.awaitEndpoints("hooks", a.addr)
	node := startEMQX(t, e.addr("hooks"), "emqx@a", insecure.NewCredentials())
	_, err := node.load()
	must.Succeed(t, err)
	answeredBy := func(p *provider, client string) bool {
		before := len(p.received())
		_, err := node.authenticate(client)
		must.Succeed(t, err)
		return len(p.received()) > before
	}
	if !answeredBy(a, "alone") {
		t.Fatal("the only server got no call")
	}
	api.Put(kubetest.Pod{Name: "hooks-b", Address: b.addr})
	eventually(t, func() string {
		if answeredBy(a, "waiting") {
			return "the terminating server still gets calls"
		}
		return ""
	})
	for i := range 20 {
		if !answeredBy(b, fmt.Sprint("client-", i)) {
			t.Fatalf("call %d did not reach the new server", i)
		}
	}
}
