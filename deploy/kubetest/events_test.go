//go:build kubernetes

package kubetest

import (
	"encoding/json"
	"strings"
	"time"
)

// events returns all that has happened to the clients, in order.
func (n *namespace) events() (all []Event) {
	n.t.Helper()
	for line := range strings.Lines(n.kubectl("logs", "clients")) {
		var e Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			n.t.Fatalf("the clients printed %q: %v", line, err)
		}
		all = append(all, e)
	}
	return all
}

// awaitClients waits until all clients are connected, and returns the events until then.
func (n *namespace) awaitClients() (all []Event) {
	n.t.Helper()
	n.eventually("all clients are connected", func() bool {
		all = n.events()
		return count(all, Connected)-count(all, Disconnected) == Clients
	})
	return all
}

// observe returns what has happened to the clients during an operation, and until its late effects have shown.
func (n *namespace) observe(operation func()) []Event {
	n.t.Helper()
	before := len(n.events())
	operation()
	const visits = 100 // They take ten seconds, which is longer than EMQX waits for a hook.
	end := len(n.events())
	n.eventually("more clients have logged in", func() bool { return count(n.events()[end:], Visited) >= visits })
	events := n.awaitClients()[before:]
	n.logTrouble(events)
	return events
}

// logTrouble logs the first logins that failed or were slow, with their time, for comparison with the logs of the pods.
func (n *namespace) logTrouble(events []Event) {
	const maxLines = 30
	lines := 0
	for _, e := range events {
		if (e.Kind == Failed || e.Wait > maxWait) && lines < maxLines {
			n.t.Logf("%s %s %s, wait %v %s", e.Time.Format("15:04:05.000"), e.Client, e.Kind, e.Wait, e.Error)
			lines++
		}
	}
}

func count(events []Event, kind Kind) (n int) {
	for _, e := range events {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

func movableDisconnects(events []Event) (n int) {
	for _, e := range events {
		if e.Kind == Disconnected && e.Movable {
			n++
		}
	}
	return n
}

// peakDisconnects returns the largest number of disconnects within any one second.
func peakDisconnects(events []Event) (peak int) {
	var window []time.Time
	for _, e := range events {
		if e.Kind != Disconnected {
			continue
		}
		window = append(window, e.Time)
		for e.Time.Sub(window[0]) >= time.Second {
			window = window[1:]
		}
		peak = max(peak, len(window))
	}
	return peak
}

func longestWait(events []Event) (longest time.Duration) {
	for _, e := range events {
		longest = max(longest, e.Wait)
	}
	return longest
}
