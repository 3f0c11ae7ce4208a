package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/portset"
)

const portsConfig = `
listeners: {mqtt: {bind: "127.0.0.1:1883", upstream: emqx, max_connections: %d}}
upstreams: {emqx: {endpoints: [%s]}}
`

func TestSourcePortsMustSufficeWithoutTheLargestNode(t *testing.T) {
	const three = `{address: "a:1"}, {address: "b:1"}, {address: "c:1"}`
	for name, test := range map[string]struct {
		endpoints string
		clients   int
		want      portCapacity
	}{
		"one endpoint":            {`{address: "a:1"}`, 1000, portCapacity{1000, "", true}},
		"one node with two ports": {`{address: "a:1", node: a}, {address: "a:2", node: a}`, 2000, portCapacity{2000, "", true}},
		"just enough":             {three, 2000, portCapacity{2000, "a:1", true}},
		"one client too many":     {three, 2001, portCapacity{2000, "a:1", false}},
		"nodes of different sizes": {
			`{address: "a:1"}, {address: "b:1", node: b}, {address: "b:2", node: b}`, 1001, portCapacity{1000, "b", false},
		},
		"a backup replaces the only primary node": {
			`{address: "a:1"}, {address: "b:1", backup: true}`, 1000, portCapacity{1000, "", true},
		},
		"a smaller backup": {
			`{address: "a:1", node: a}, {address: "a:2", node: a}, {address: "b:1", backup: true}`, 2000, portCapacity{1000, "a", false},
		},
		"a backup is idle while a primary node is left": {
			three + `, {address: "d:1", backup: true}`, 3000, portCapacity{2000, "a:1", false},
		},
		"limits of endpoints come before the ports": {
			`{address: "a:1", max_connections: 900}, {address: "b:1", max_connections: 900}`, 5000, portCapacity{2000, "", true},
		},
		"the limit of an endpoint exceeds its ports": {
			`{address: "a:1", max_connections: 1001}, {address: "b:1", max_connections: 900}`, 1500, portCapacity{2000, "", false},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := parse(t, fmt.Sprintf(portsConfig, test.clients, test.endpoints))
			got := newUpstream(c, "emqx").capacity(&Host{}, portset.Range{Low: 40000, High: 40999})
			if got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestFindingsAboutSourcePortsAllowForAMissingNode(t *testing.T) {
	for _, test := range []struct {
		clients       int
		release, want string
	}{
		{0, "6.8.0", "at most 1,000 connections while node a:1 is drained or down, 1,000 to each endpoint"},
		{1001, "6.8.0", "enough for 1,000 connections while node a:1 is drained or down, but the configuration allows 1,001"},
		{501, "6.1.0", "twice as many ports as connections while node a:1 is drained or down"},
	} {
		c := parse(t, fmt.Sprintf(portsConfig, test.clients, `{address: "a:1"}, {address: "b:1"}`))
		got := findings("source ports", c, &Host{Release: test.release, Sysctls: map[string]string{rangeKey: "40000 40999"}})
		if len(got) != 1 || !strings.Contains(got[0].What+got[0].Why, test.want) {
			t.Errorf("%d clients: got %+v, want %q", test.clients, got, test.want)
		}
	}
}
