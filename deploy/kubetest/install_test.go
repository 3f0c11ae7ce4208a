//go:build kubernetes

package kubetest

import (
	"crypto/rand"
	"encoding/json"
	"strings"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// Selectors of pods.
const (
	edges       = "app.kubernetes.io/name=mqedge"
	brokers     = "app.kubernetes.io/name=emqx"
	hookServers = "app=hookserver"
	localBroker = "app=emqx"
)

// install starts two hook servers, three brokers with sidecars, two edges and the clients. The arguments are for helm.
func (n *namespace) install(args ...string) {
	n.t.Helper()
	n.createCertificate()
	n.kubectl("create", "secret", "generic", "emqx-cookie", "--from-literal", "cookie="+rand.Text())
	n.kubectl("create", "secret", "generic", "emqx-dashboard", "--from-literal", "EMQX_DASHBOARD__DEFAULT_PASSWORD=pw-"+rand.Text())
	n.apply(n.testdata("hookservers.yaml"))
	n.apply(strings.ReplaceAll(n.kubectl("kustomize", "testdata/emqx"), ".default.svc", "."+n.name+".svc"))
	n.must(n.helm("install", args...))
	n.addSidecar("statefulset/emqx")
	n.kubectl("scale", "statefulset/emqx", "--replicas", "3")
	n.awaitRollout("deployment/hookserver", hookServers, 2)
	n.awaitRollout("statefulset/emqx", brokers, 3)
	n.awaitRollout("deployment/mqedge", edges, 2)

	// A new node accepts clients before it joins the cluster, and disconnects them when it does.
	n.eventually("the brokers are one cluster", func() bool {
		out, _ := n.try("", "kubectl", "exec", "emqx-0", "--container", "emqx", "--", "emqx", "ctl", "cluster", "status")
		running, _, _ := strings.Cut(out, "stopped_nodes")
		return strings.Count(running, "emqx@") == 3
	})
	n.eventually("both edges use all brokers", func() bool {
		up := 0
		for _, e := range n.brokerEndpoints() {
			if e.Up {
				up++
			}
		}
		return up == 2*3
	})
	n.startClients(`"mqedge:8883", /tls/ca.crt`)
}

func (n *namespace) createCertificate() {
	n.t.Helper()
	root := testcert.NewCA(n.t)
	cert, key := testcert.PEM(n.t, root, ca.Leaf{DNSNames: []string{"mqedge"}})
	n.kubectl("create", "secret", "generic", "mqedge-tls", "--from-literal", "tls.crt="+string(cert),
		"--from-literal", "tls.key="+string(key), "--from-literal", "ca.crt="+string(root.PEM()))
}

// addSidecar applies the chart's patch to EMQX's workload.
func (n *namespace) addSidecar(workload string) {
	n.t.Helper()
	n.kubectl("patch", workload, "--patch", n.kubectl("get", "configmap", "mqedge-sidecar", "--output", "jsonpath={.data.patch}"))
}

// startClients returns when all clients are connected. The arguments are the items of a list in YAML.
func (n *namespace) startClients(args string) {
	n.t.Helper()
	n.apply(strings.ReplaceAll(n.testdata("clients.yaml"), "CLIENT_ARGS", args))
	n.kubectl("wait", "pod/clients", "--for", "condition=Ready", "--timeout", patience.String())
	n.awaitClients()
}

// upstreams returns the status of an upstream from each pod that matches the selector.
func (n *namespace) upstreams(selector, name string) (all []admin.Upstream) {
	n.t.Helper()
	for _, pod := range n.pods(selector) {
		// The exit code says whether mqedge is healthy, so only the output shows whether the command has worked.
		out, execErr := n.try("", "kubectl", "exec", pod, "--container", "mqedge", "--", "/mqedge", "status", "--json")
		var status admin.Status
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			n.t.Fatalf("status of %s: %v; %v", pod, err, execErr)
		}
		for _, u := range status.Upstreams {
			if u.Name == name {
				all = append(all, u)
			}
		}
	}
	return all
}

// brokerEndpoints returns each broker once for each edge.
func (n *namespace) brokerEndpoints() (all []admin.Endpoint) {
	n.t.Helper()
	for _, u := range n.upstreams(edges, "emqx") {
		all = append(all, u.Endpoints...)
	}
	return all
}

// hookCalls returns how many calls the sidecars in these pods have received, and how many of them no hook server has answered.
func (n *namespace) hookCalls(selector string) (calls, failed int) {
	n.t.Helper()
	for _, u := range n.upstreams(selector, "hooks") {
		for _, h := range u.ExHook.Hooks {
			calls += int(h.Calls)
			failed += int(max(h.Errors, h.Fallbacks)) // A fallback of "error" counts as both.
		}
	}
	return calls, failed
}
