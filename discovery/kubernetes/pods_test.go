package kubernetes

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func describe(pods []Pod) string {
	var all []string
	for _, p := range pods {
		text := strings.TrimSpace(p.Name + " " + p.Address)
		if !p.Serving {
			text += " not-serving"
		}
		if p.Terminating {
			text += " terminating"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestPodsOfSlices(t *testing.T) {
	const (
		mqtt    = `{"name": "mqtt", "port": 1883, "protocol": "TCP"}`
		several = mqtt + `, {"name": "ws", "port": 8083}, {"name": "quic", "port": 14567, "protocol": "UDP"}`
	)
	pod := func(name, ip, conditions string) string {
		return fmt.Sprintf(`{"addresses": [%q], "conditions": {%s}, "targetRef": {"name": %q, "uid": "uid-%[3]s"}}`, ip, conditions, name)
	}
	with := func(ports string, endpoints ...string) string {
		return fmt.Sprintf(`{"ports": [%s], "endpoints": [%s]}`, ports, strings.Join(endpoints, ","))
	}
	a := pod("a", "10.0.0.1", "")
	dualStack := []string{with(mqtt, a), with(mqtt, pod("a", "fd00::1", ""), pod("b", "fd00::2", "")), with(mqtt, pod("b", "10.0.0.2", ""), pod("c", "10.0.0.3", ""))}
	for _, c := range []struct {
		name, port string
		ipv6       bool
		slices     []string
		want       string
	}{
		{name: "serving counts, not ready", want: "a 10.0.0.1:1883 not-serving, b 10.0.0.2:1883 terminating", slices: []string{with(mqtt,
			pod("a", "10.0.0.1", `"ready": true, "serving": false`), pod("b", "10.0.0.2", `"ready": false, "serving": true, "terminating": true`))}},
		{name: "ready stands in for serving", slices: []string{with(mqtt, pod("a", "10.0.0.1", `"ready": false`))}, want: "a 10.0.0.1:1883 not-serving"},
		{name: "a pod in two slices", slices: []string{with(mqtt, pod("a", "10.0.0.1", `"terminating": true`)), with(mqtt, a)}, want: "a 10.0.0.1:1883 terminating"},
		{name: "dual stack, IPv4 first", slices: dualStack, want: "a 10.0.0.1:1883, b 10.0.0.2:1883, c 10.0.0.3:1883"},
		{name: "dual stack, IPv6 first", ipv6: true, slices: dualStack, want: "a [fd00::1]:1883, b [fd00::2]:1883, c 10.0.0.3:1883"},
		{name: "a new pod has the address of an old one", want: "b 10.0.0.1:1883",
			slices: []string{with(mqtt, pod("a", "10.0.0.1", `"terminating": true`), pod("b", "10.0.0.1", ""))}},
		{name: "the old pod serves until the new one does", want: "b 10.0.0.1:1883 terminating",
			slices: []string{with(mqtt, pod("a", "10.0.0.1", `"serving": false`), pod("b", "10.0.0.1", `"terminating": true`))}},
		{name: "endpoints that are not pods", want: "10.0.0.1:1883, db 10.0.0.2:1883", slices: []string{with(mqtt,
			`{"addresses": ["10.0.0.1"]}`, `{"addresses": ["10.0.0.2"], "hostname": "db"}`, `{"addresses": ["emqx.example.com"]}`, `{"addresses": []}`)}},
		{name: "no pods", port: "mqtt", slices: []string{`{"ports": null, "endpoints": null}`}},

		{name: "a port by name", port: "ws", slices: []string{with(several, a)}, want: "a 10.0.0.1:8083"},
		{name: "a port by number", port: "1884", slices: []string{with("", a)}, want: "a 10.0.0.1:1884"},
		{name: "one port without a name", slices: []string{with(`{"port": 9000}`, a)}, want: "a 10.0.0.1:9000"},
		{name: "a rollout changes the number", port: "mqtt", want: "a 10.0.0.1:1883, b 10.0.0.2:1884",
			slices: []string{with(mqtt, a), with(`{"name": "mqtt", "port": 1884}`, pod("b", "10.0.0.2", "")), with("", pod("c", "10.0.0.3", ""))}},
		{name: "several ports", slices: []string{with(several, a)}, want: "the Service has several ports: set kubernetes.port to a name or a number from mqtt 1883, ws 8083"},
		{name: "a port of UDP", port: "quic", slices: []string{with(several, a)},
			want: "the Service has no TCP port named quic: set kubernetes.port to a name or a number from mqtt 1883, ws 8083"},
		{name: "no port", slices: []string{with("", a)}, want: "the Service has no TCP port: set kubernetes.port to the pods' port number"},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := make(map[string]slice)
			for i, text := range c.slices {
				s := slice{Metadata: metadata{Name: strconv.Itoa(i)}}
				if err := json.Unmarshal([]byte(text), &s); err != nil {
					t.Fatal(err)
				}
				all[s.Metadata.Name] = s
			}
			pods, err := podsOf(all, c.port, c.ipv6)
			got := describe(pods)
			if err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}
