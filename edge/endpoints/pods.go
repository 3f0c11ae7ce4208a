package endpoints

import (
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/kubernetes"
)

// UpdatePods sets all pods that Kubernetes lists now. The pool gets those that serve. The merger keeps pods, so the caller must not change it.
func (m *Merger) UpdatePods(pods []kubernetes.Pod, log *slog.Logger) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.logPods(pods, log)
	m.pods = pods
	m.update(FromKubernetes, m.pods.endpoints(true))
}

// Pods returns the pods that Kubernetes has listed last, including those that do not serve. Do not change them.
func (m *Merger) Pods() Pods {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pods
}

// Pods are the pods of an upstream.
type Pods []kubernetes.Pod

// At returns the pod that has an address.
func (pods Pods) At(address string) (kubernetes.Pod, bool) {
	if i := slices.IndexFunc(pods, func(p kubernetes.Pod) bool { return p.Address == address }); i >= 0 {
		return pods[i], true
	}
	return kubernetes.Pod{}, false
}

// Absence says why a listed pod is not in the pool. It is empty for other addresses.
func (pods Pods) Absence(address string) string {
	switch p, listed := pods.At(address); {
	case !listed:
		return ""
	case p.Terminating:
		return "pod is terminating"
	}
	return podNotServing
}

// endpoints returns the pods that serve, or those that do not.
func (pods Pods) endpoints(serving bool) (found []balancer.Endpoint) {
	for _, p := range pods {
		if p.Serving == serving {
			found = append(found, balancer.Endpoint{Addr: p.Address, Name: p.Name, Node: p.Node(), Source: "kubernetes", Terminating: p.Terminating})
		}
	}
	return found
}

// logPods logs how the next pods differ from the present ones. The first answer is not a change. It needs m.mu.
func (m *Merger) logPods(next Pods, log *slog.Logger) {
	if m.pods == nil && m.changed.IsZero() {
		return
	}
	event := func(message string, p kubernetes.Pod) {
		log.Info(message, "endpoint", p.Address, "name", balancer.LogName(p.Name), "node", balancer.LogName(p.Node()), "connections", m.pool.Connections(p.Address))
	}
	for _, was := range m.pods {
		if p, listed := next.At(was.Address); !listed || p.UID != was.UID {
			event("pod is gone", was)
		}
	}
	for _, p := range next {
		was, _ := m.pods.At(p.Address)
		if was.UID != p.UID {
			was = kubernetes.Pod{}
		}
		switch {
		case p.Terminating && !was.Terminating:
			event("pod is terminating and is drained", p)
		case p.Terminating, p.Serving == was.Serving:
		case p.Serving:
			event("pod is serving", p)
		default:
			event("pod is not serving; it gets no new clients", p)
		}
	}
}
