//go:build kubernetes

package kubetest

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"
)

// Targets.
const (
	maxWait          = time.Second  // The time from a client's first attempt until it is logged in.
	maxPeak          = Clients / 10 // disconnects in one second of a rollout
	maxImbalance     = 20           // percent by which a broker's clients differ from an even share
	maxRebalanceTime = 3 * time.Minute
)

// TestKubernetes runs each scenario in a namespace of its own, one after the other, and prints what they have measured.
func TestKubernetes(t *testing.T) {
	if os.Getenv("KUBECONFIG") == "" {
		t.Fatal("set KUBECONFIG to a cluster for tests; the default cluster is not used, because it could be in production")
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	var rows strings.Builder
	for _, s := range []struct {
		name string
		run  func(*scenario)
	}{
		{"typo", rejectTypos},
		{"local-hook-server", useLocalHookServer},
		{"roll-hook-servers", rollHookServers},
		{"roll-brokers", func(s *scenario) { rollBrokers(s, "reconnect") }},
		{"roll-brokers-live", func(s *scenario) { rollBrokers(s, "live") }},
		{"roll-edges", rollEdges},
	} {
		t.Run(s.name, func(t *testing.T) { s.run(&scenario{namespace: newNamespace(t), title: s.name, rows: &rows}) })
	}
	fmt.Fprint(table, "\nSCENARIO\tWHAT\tMEASURED\tTARGET\n", rows.String(), "\n")
	table.Flush()
}

type scenario struct {
	*namespace
	title string
	rows  *strings.Builder
}

// note adds a row without a target to the table.
func (s *scenario) note(what string, measured any) { s.check(what, measured, "", true) }

// check adds a row to the table, and fails the test if the target was not met.
func (s *scenario) check(what string, measured any, target string, met bool) {
	s.t.Helper()
	if !met {
		s.t.Errorf("%s: %v, want %s", what, measured, target)
		target += " (MISSED)"
	}
	fmt.Fprintf(s.rows, "%s\t%s\t%v\t%s\n", s.title, what, measured, target)
}

func (s *scenario) checkZero(what string, measured int) {
	s.t.Helper()
	s.check(what, measured, "0", measured == 0)
}

// checkRollout checks that clients have moved evenly, and that none has waited long.
func (s *scenario) checkRollout(events []Event) {
	s.t.Helper()
	s.note("disconnects", count(events, Disconnected))
	peak, wait := peakDisconnects(events), longestWait(events)
	s.check("most disconnects in one second", peak, fmt.Sprint("at most ", maxPeak), peak <= maxPeak)
	s.note("failed logins", fmt.Sprint(count(events, Failed), " of ", count(events, Failed)+count(events, Connected)+count(events, Visited)))
	s.check("longest wait for a login", wait.Round(time.Millisecond), fmt.Sprint("at most ", maxWait), wait <= maxWait)
}

func (s *scenario) roll(workload, selector string, replicas int) []Event {
	s.t.Helper()
	return s.observe(func() {
		s.kubectl("rollout", "restart", workload)
		s.awaitRollout(workload, selector, replicas)
	})
}

func rejectTypos(s *scenario) {
	s.must(s.helm("install", "--set", "edge.replicas=0"))
	configs := func() string {
		return s.kubectl("get", "configmaps", "--selector", "app.kubernetes.io/instance=mqedge", "--output", "yaml")
	}
	before := configs()
	for _, typo := range []struct{ parent, key string }{
		{"edge.config.upstreams.emqx", "balanse"},
		{"sidecar.config.upstreams.hooks.exhook", "timeuot"},
	} {
		_, err := s.helm("upgrade", "--reuse-values", "--set", typo.parent+"."+typo.key+"=1s")
		result := "installs"
		if err != nil {
			s.t.Log(err)
			// The first line is the command, which always contains the key.
			_, message, _ := strings.Cut(err.Error(), "\n")
			result = "fails"
			if strings.Contains(message, typo.key) {
				result = "fails and names the key"
			}
		}
		const target = "fails and names the key"
		s.check("helm upgrade with "+typo.key, result, target, result == target)
	}
	if after := configs(); after != before {
		s.t.Errorf("the ConfigMaps have changed:\n%s", after)
	}
}

// useLocalHookServer adds the sidecar to a running EMQX whose hook server is in the same pod. There are no edges.
func useLocalHookServer(s *scenario) {
	const workload = "deployment/emqx-deployment"
	s.apply(s.testdata("local.yaml"))
	notes := s.must(s.helm("install", "--values", "testdata/local-values.yaml"))
	if !strings.Contains(notes, "emqx-deployment --patch-file") {
		s.t.Errorf("the notes do not patch emqx-deployment:\n%s", notes)
	}
	s.addSidecar(workload)
	s.awaitRollout(workload, localBroker, 1)
	s.startClients(`"emqx-service:1883"`)
	events := s.observe(func() {})
	calls, failed := s.hookCalls(localBroker)
	s.check("hook calls", calls, fmt.Sprint("at least ", Clients), calls >= Clients)
	s.checkZero("failed hook calls", failed)
	s.checkZero("failed logins", count(events, Failed))
}

func rollHookServers(s *scenario) {
	s.install()
	callsBefore, failedBefore := s.hookCalls(brokers)
	events := s.roll("deployment/hookserver", hookServers, 2)
	calls, failed := s.hookCalls(brokers)
	s.check("hook calls", calls-callsBefore, "more than 0", calls > callsBefore)
	s.checkZero("failed hook calls", failed-failedBefore)
	s.checkZero("failed logins", count(events, Failed))
	s.note("longest wait for a login", longestWait(events).Round(time.Millisecond))
}

// rollBrokers turns on rebalancing, which is not a default, and measures it too.
func rollBrokers(s *scenario, move string) {
	const upstream = "edge.config.upstreams.emqx."
	s.install("--set", upstream+"move="+move, "--set", upstream+"rebalance.disconnects_per_second=50")
	rollout := s.roll("statefulset/emqx", brokers, 3)
	s.checkRollout(rollout)
	s.note("clients per broker afterwards", s.clientsPerBroker())

	var took time.Duration
	rebalancing := s.observe(func() {
		start := time.Now()
		poll(maxRebalanceTime, func() bool { return even(s.clientsPerBroker()) })
		took = time.Since(start)
	})
	clients := s.clientsPerBroker()
	s.check(fmt.Sprint("and ", took.Round(time.Second), " later"), clients, fmt.Sprintf("within %d %% of even", maxImbalance), even(clients))
	wait := longestWait(rebalancing)
	s.check("longest wait while rebalancing", wait.Round(time.Millisecond), fmt.Sprint("at most ", maxWait), wait <= maxWait)
	if move == "live" {
		s.checkZero("disconnects of movable clients", movableDisconnects(slices.Concat(rollout, rebalancing)))
	}
}

func rollEdges(s *scenario) {
	s.install()
	s.checkRollout(s.roll("deployment/mqedge", edges, 2))
}

// clientsPerBroker adds up the connections of both edges, in the order of the brokers' names.
func (s *scenario) clientsPerBroker() (clients []int) {
	s.t.Helper()
	byPod := map[string]int{}
	for _, e := range s.brokerEndpoints() {
		byPod[e.Name] += int(e.Connections)
	}
	for _, pod := range slices.Sorted(maps.Keys(byPod)) {
		clients = append(clients, byPod[pod])
	}
	return clients
}

func even(clients []int) bool {
	const share = Clients / 3
	const tolerance = share * maxImbalance / 100
	return len(clients) == 3 && slices.Min(clients) >= share-tolerance && slices.Max(clients) <= share+tolerance
}
