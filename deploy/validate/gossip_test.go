package validate_test

import (
	"reflect"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestSeveralEdgesGossipByDefault(t *testing.T) {
	for values, want := range map[string]string{ // the Secret with the key, if they gossip
		``:                         "mqedge-gossip-key",
		`edge: {replicas: null}`:   "mqedge-gossip-key",
		`edge: {replicas: 1}`:      "",
		`gossip: {enabled: false}`: "",
		`{edge: {replicas: 1}, gossip: {enabled: true}}`:         "mqedge-gossip-key",
		`{edge: {replicas: 1}, agent: {enabled: true}}`:          "mqedge-gossip-key",
		`{edge: {replicas: 1}, gossip: {secret: mqedge-gossip}}`: "mqedge-gossip",
	} {
		made := install(t, values)
		var got string
		if p := instanceNamed(t, made, "Deployment mqedge"); p.config.Gossip != nil {
			got = volume(t, p.pod, "mqedge-secret-gossip").Secret.SecretName
		}
		if generated := made["Secret mqedge-gossip-key"] != nil; got != want || generated != (want == "mqedge-gossip-key") {
			t.Errorf("%q: edges use the Secret %q, want %q; a key is generated: %v", values, got, want, generated)
		}
	}
}

func TestTheGeneratedKeySurvivesAnUpgrade(t *testing.T) {
	renderKey := func(cluster objects) (secret *core.Secret, warned bool) {
		manifests, _, err := release{cluster: cluster}.render(t)
		must.Succeed(t, err)
		return get[core.Secret](t, decode(t, manifests), "Secret", "mqedge-gossip-key"), strings.Contains(manifests, "set gossip.secret")
	}
	first, _ := renderKey(nil)
	if other, warned := renderKey(nil); reflect.DeepEqual(other.Data, first.Data) || !warned {
		t.Error("without a cluster, want a new key and a warning")
	}
	if kept, warned := renderKey(objects{"Secret mqedge-gossip-key": first}); !reflect.DeepEqual(kept.Data, first.Data) || warned {
		t.Error("in an upgrade, want the same key and no warning")
	}
}

// mqedge refuses an empty list, but the chart's value has always meant "all networks".
func TestAnEmptyListOfNetworksLeavesGossipAllowOut(t *testing.T) {
	made := install(t, `{agent: {enabled: true}, gossip: {allow: []}}`)
	for _, name := range []string{"mqedge", "mqedge-agent"} {
		if text := get[core.ConfigMap](t, made, "ConfigMap", name).Data["mqedge.yaml"]; strings.Contains(text, "allow:") {
			t.Errorf("%s has gossip.allow:\n%s", name, text)
		}
	}
}

// Edges that are alone must start with any pod address, so the network policy limits their members instead of gossip.allow.
func TestGossipIsLimitedByThePolicyOrByNetworks(t *testing.T) {
	for values, alone := range map[string]bool{``: true, `agent: {enabled: true}`: false, `gossip: {secret: mqedge-gossip}`: false} {
		made := install(t, values)
		rules := get[networking.NetworkPolicy](t, made, "NetworkPolicy", "mqedge").Spec.Ingress
		peers, allow := rules[len(rules)-1].From, instanceNamed(t, made, "Deployment mqedge").config.Gossip.Allow
		if (peers != nil) != alone || (len(allow) == 0) != alone {
			t.Errorf("%q: the policy allows %v, and gossip.allow is %v", values, peers, allow)
		}
	}
}
