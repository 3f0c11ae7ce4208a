//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/peers"
)

func TestVariantsTakePartWhereTheyCanBeTheBest(t *testing.T) {
	taking := func(name string, s settings) string {
		i := slices.IndexFunc(scenarios(), func(sc scenario) bool { return sc.name == name })
		var all []string
		for _, p := range peers.All("mqedge", "") {
			if wanted(s.peers, p.Name) && scenarios()[i].takes(p, s) {
				all = append(all, p.Name)
			}
		}
		return strings.Join(all, " ")
	}
	for name, want := range map[string]string{
		"idle-tls":        "nginx-4k-w1 haproxy-4k-w1 mqedge",
		"device-tls13":    "nginx haproxy mqedge",
		"quiet-100":       "nginx haproxy mqedge",
		"ordinary-day":    "nginx-setup-w1 haproxy-setup-w1 mqedge mqedge-translate",
		"ordinary-day-32": "nginx-4k haproxy-4k mqedge mqedge-translate",
		"setup-plain":     "nginx-setup-w1 haproxy-setup-w1 mqedge",
		"storm-ecdsa":     "nginx-setup-w1 haproxy-setup-w1 mqedge",
		"capacity-tls":    "nginx-4k-w1 haproxy-4k-w1 mqedge",
		"msg-tls-20k":     "nginx nginx-4k-w1 haproxy haproxy-4k-w1 mqedge",
		"bulk-plain-up-8": "nginx-64k nginx-64k-w1 haproxy-64k haproxy-64k-w1 mqedge",
		"grpc-full":       "nginx-grpc nginx-grpc-w1 haproxy-grpc haproxy-grpc-w1 mqedge",
		"overload-pause":  "nginx-grpc-w1 nginx-limit-w1 haproxy-grpc-w1 haproxy-limit-w1 mqedge mqedge-limit",
		"http-256":        "nginx nginx-w1 haproxy haproxy-w1 mqedge",
	} {
		if got := taking(name, settings{}); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		if got := taking(name, settings{quick: true}); got != "nginx haproxy mqedge" {
			t.Errorf("%s, quick: %s", name, got)
		}
	}
	named := settings{quick: true, peers: []string{"nginx-64k", "nginx-grpc", "nginx-limit", "mqedge-live"}}
	for name, want := range map[string]string{"msg-tls-4k": "nginx-64k mqedge-live", "grpc-5k": "nginx-grpc", "http-8": ""} {
		if got := taking(name, named); got != want {
			t.Errorf("%s with named peers: %s, want %s", name, got, want)
		}
	}
	both := settings{peers: []string{"mqedge", "mqedge-terminate", "mqedge-translate-terminate"}}
	for name, want := range map[string]string{
		"msg-tls-4k":   "mqedge",
		"msg-ws-4k":    "mqedge mqedge-terminate mqedge-translate-terminate",
		"idle-wss":     "mqedge mqedge-terminate mqedge-translate-terminate",
		"bulk-ws-up-8": "mqedge mqedge-terminate",
	} {
		if got := taking(name, both); got != want {
			t.Errorf("%s with the variants that end the WebSocket: %s, want %s", name, got, want)
		}
	}
}

func TestAnotherBuildTakesPartInEveryScenario(t *testing.T) {
	for _, sc := range scenarios() {
		if !sc.takes(peers.OtherBuild("old/155e789"), settings{}) {
			t.Errorf("%s skips it", sc.name)
		}
	}
}

func TestTheLibcryptoBuildTakesPartOnlyWithRSA(t *testing.T) {
	for _, sc := range scenarios() {
		if got := sc.takes(peers.MqedgeLibcrypto("mqedge"), settings{}); got != strings.HasSuffix(sc.name, "-rsa") {
			t.Errorf("%s: takes part: %v", sc.name, got)
		}
	}
}

func TestAQuickRunOmitsLongScenariosUnlessNamed(t *testing.T) {
	chosen := func(args ...string) (names []string) {
		t.Helper()
		s, err := parse(args)
		if err != nil {
			t.Fatal(err)
		}
		for _, sc := range s.chosen() {
			names = append(names, sc.name)
		}
		return names
	}
	if got := chosen(); !slices.Contains(got, "broadcast") || slices.Contains(got, "msg-tls-9000c") {
		t.Errorf("a full run measures %v", got)
	}
	quick := chosen("--quick")
	for name, want := range map[string]bool{"msg-tls-20k": true, "bulk-tls-up-8": true, "bulk-tls-up-1": false, "msg-tls-100c": false, "setup-rsa": true, "setup-p384": true, "broadcast": false} {
		if slices.Contains(quick, name) != want {
			t.Errorf("%s in a quick run: %v", name, !want)
		}
	}
	if got := chosen("--quick", "--only", "bulk-tls-up-1"); !slices.Equal(got, []string{"bulk-tls-up-1"}) {
		t.Errorf("%v, want the one that is named", got)
	}
}

func TestScenarioNamesAreUnique(t *testing.T) {
	all := names()
	slices.Sort(all)
	if len(slices.Compact(slices.Clone(all))) != len(all) {
		t.Errorf("%v", all)
	}
}

func TestAlternatingRoundsGoThroughAllScenarios(t *testing.T) {
	two := []scenario{{name: "first"}, {name: "second"}}
	for alternate, want := range map[bool][]step{
		false: {{0, 0}, {0, 1}, {1, 0}, {1, 1}},
		true:  {{0, 0}, {1, 0}, {0, 1}, {1, 1}},
	} {
		if got := (settings{rounds: 2, alternate: alternate}).steps(two); !slices.Equal(got, want) {
			t.Errorf("alternate %t: steps = %v, want %v", alternate, got, want)
		}
	}
}
