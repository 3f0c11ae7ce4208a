package docker

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheHostsPortsThatAContainerNeedsAreKnownBeforeItRuns(t *testing.T) {
	const five, four = "EMQX_LISTENERS__", "EMQX_LISTENER__"
	service := map[string]string{"mqedge.service": "emqx"}
	for name, c := range map[string]struct {
		image  string
		env    []string
		labels map[string]string
		want   string
	}{
		"EMQX 5 by default": {"emqx/emqx:5.8.9", nil, service, "1883? 8883? 8083? 8084? 18083? 4370? 5369?"},
		"EMQX 5 with variables": {"emqx/emqx:5.8.9", []string{
			five + `TCP__DEFAULT__BIND="127.0.0.1:21871"`, five + "TCP__LAN__BIND=21881", five + "SSL__DEFAULT__ENABLE=false", five + "WS__DEFAULT={enable=false}",
			five + "WSS__DEFAULT__ENABLE=false", "EMQX_DASHBOARD__LISTENERS__HTTP__BIND=0", "EMQX_NODE_NAME=emqx3@10.0.0.5", "EMQX_RPC__PORT_DISCOVERY=stateless",
		}, service, "127.0.0.1:21871 21881 4373 5373"},
		"EMQX 5 with a port of a file": {"emqx/emqx:5.8.9", []string{five + "TCP__DEFAULT__ENABLE=false", five + "SSL={}", five + "WS={}", five + "WSS={}", "EMQX_RPC__SERVER_PORT=5555"},
			map[string]string{"mqedge.service": "emqx", "mqedge.port": "21871"}, "18083? 4370? 5555? 21871"},
		"EMQX 4 by default": {"emqx/emqx:4.4.19", []string{"EMQX_NAME=emqx2"}, service, "18083? 8883? 1883? 127.0.0.1:11883? 8084? 8083? 8081? 4372 5369?"},
		"EMQX 4 with variables": {"emqx/emqx:4.4.19", []string{
			four + "TCP__EXTERNAL=0.0.0.0:21871", four + "TCP__EXTERNAL__PROXY_PROTOCOL=on", four + "TCP__INTERNAL=127.0.0.1:11884", four + "TCP__LAN=21881",
			four + "SSL__EXTERNAL=1", four + "WS__EXTERNAL=2", four + "WSS__EXTERNAL=3", "EMQX_MANAGEMENT__LISTENER__HTTP=4", "EMQX_DASHBOARD__LISTENER__HTTP=5",
		}, service, "5 1 21871 127.0.0.1:11884 21881 3 2 4 4377? 5369?"},
		"another program": {"hooks", nil, map[string]string{"mqedge.service": "hooks", "mqedge.port": "9000"}, "9000"},
	} {
		d := emqx(c.image, c.env...)
		d.HostConfig.NetworkMode, d.Config.Labels, d.Config.Hostname = "host", c.labels, "vm7"
		if got := written((&knownContainer{details: d}).ports()); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// written has a question mark behind a port that nothing sets.
func written(ports []Port) string {
	var all []string
	for _, p := range ports {
		text := p.At.String()
		text = strings.TrimPrefix(text, "0.0.0.0:")
		if p.Default {
			text += "?"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func TestPublishedPortsAreThoseOfTheHostThatWereChosen(t *testing.T) {
	d := container("bridge", nil, nil)
	d.HostConfig.PortBindings = map[string][]portBinding{
		"1883/tcp": {{"", "21871"}, {"127.0.0.1", "21872"}, {"::", "21873"}}, "8883/tcp": {{"", ""}}, "14567/udp": {{"", "14567"}},
	}
	if got := written((&knownContainer{details: d}).ports()); got != "21871 127.0.0.1:21872 [::]:21873" {
		t.Error(got)
	}
}

func TestAContainerFailsThatDoesNotGetToWork(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for state, want := range map[string]bool{
		`{"State": {"Running": true, "StartedAt": "2026-01-01T11:59:59.5Z"}}`:                    false,
		`{"State": {"Running": true, "Restarting": true, "ExitCode": 1}}`:                        true,
		`{"State": {"Running": true, "StartedAt": "2026-01-01T11:59:59.5Z"}, "RestartCount": 3}`: true, // between two failures
		`{"State": {"Running": true, "StartedAt": "2026-01-01T11:50:00Z"}, "RestartCount": 3}`:   false,
		`{"State": {"Running": false, "ExitCode": 1}}`:                                           true,
		`{"State": {"Running": false, "ExitCode": 0}}`:                                           false,
		`{"State": {"Running": false, "ExitCode": 143}}`:                                         false, // docker stop
		`{"State": {"Running": false, "Error": "port is already allocated", "ExitCode": 128}}`:   true,
	} {
		var d details
		if err := json.Unmarshal([]byte(state), &d); err != nil {
			t.Fatal(err)
		}
		if got := d.isFailing(now); got != want {
			t.Errorf("%s: %v", state, got)
		}
	}
}

func TestASurveyHasTheNamesOfAllContainersAndThePortsOfEMQXWithoutLabels(t *testing.T) {
	f := newFake(t)
	f.has("a", labels, func(s map[string]any) { s["Restarting"] = true })
	f.has("other", nil)
	f.containers["other"]["Ports"] = []any{map[string]any{"IP": "127.0.0.1", "PrivatePort": 1883, "PublicPort": 21871}, map[string]any{"PrivatePort": 9000}}
	f.has("web", nil)
	f.containers["web"]["Config"].(map[string]any)["Image"] = "nginx"
	f.start()
	s, err := Inspect(t.Context(), Options{Socket: f.path})
	if err != nil {
		t.Fatal(err)
	}
	if s.Names["other"] != "name-other" || s.Publishers[netip.MustParseAddrPort("127.0.0.1:21871")] != "name-other" || s.Names["web"] != "name-web" || s.IsolatedHostNetwork || len(s.Containers) != 2 {
		t.Fatalf("%+v", s)
	}
	if c := s.Containers[0]; c.Name != "name-a" || !c.Failing || !c.Running || c.Node != "emqx@127.0.0.1" || len(c.Ports) == 0 || len(c.Endpoints) != 0 {
		t.Errorf("%+v", c)
	}
	if c := s.Containers[1]; c.Name != "name-other" || c.Labelled || c.Wrong || len(c.Ports) == 0 {
		t.Errorf("%+v", c)
	}
}

func TestWhatARootlessEngineHidesIsWarnedOf(t *testing.T) {
	for version, onHost := range map[string]string{
		"dev": rootlessHost, "20.10.24+dfsg1": rootlessHost, "29.4.3": rootlessHost,
		"29.5.0": "", "29.10.1": "", "30.0.0-rc.1": "",
	} {
		t.Run(version, func(t *testing.T) { checkRootlessWarnings(t, version, onHost) })
	}
}

// checkRootlessWarnings expects the warning onHost for a container on the host network. The other warnings do not depend on the version.
func checkRootlessWarnings(t *testing.T, version, onHost string) {
	f := newFake(t)
	f.has("host", labels)
	f.has("inside", labels)
	f.has("published", labels)
	f.mu.Lock()
	bridge := map[string]any{"bridge": map[string]any{"IPAddress": "172.17.0.2"}}
	f.containers["inside"]["HostConfig"] = map[string]any{"NetworkMode": "bridge"}
	f.containers["inside"]["NetworkSettings"] = map[string]any{"Networks": bridge}
	f.containers["published"]["HostConfig"] = map[string]any{"NetworkMode": "bridge"}
	f.containers["published"]["NetworkSettings"] = map[string]any{"Networks": bridge, "Ports": map[string]any{"1883/tcp": []any{map[string]any{"HostIp": "0.0.0.0", "HostPort": "21871"}}}}
	f.mu.Unlock()
	f.answer("/info", send(200, `{"ServerVersion": "`+version+`", "SecurityOptions": ["name=seccomp,profile=default", "name=rootless", "name=cgroupns"]}`))
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-host: emqx :1883", "name-inside: emqx 172.17.0.2:1883", "name-published: emqx :21871")
	w.mu.Lock()
	defer w.mu.Unlock()
	var warnings []string
	for _, c := range w.last {
		warnings = append(warnings, fmt.Sprint(c.Name, c.Warnings))
	}
	if want := []string{"name-host[" + onHost + "]", "name-inside[" + rootlessInside + "]", "name-published[]"}; !slices.Equal(warnings, want) {
		t.Errorf("got  %q\nwant %q", warnings, want)
	}
	survey, err := Inspect(t.Context(), Options{Socket: f.path})
	if want := onHost != ""; err != nil || survey.IsolatedHostNetwork != want {
		t.Errorf("IsolatedHostNetwork = %v (%v), want %v", survey.IsolatedHostNetwork, err, want)
	}
}

func TestAnEngineWhoseInfoIsRefusedOrThatIsPodmanHidesNothing(t *testing.T) {
	const rootless = `{"SecurityOptions": ["name=rootless"]}`
	for name, c := range map[string]struct {
		status int
		podman string
		want   bool
	}{"refused": {403, "", false}, "Podman": {200, "4.3.1", false}, "Docker": {200, "", true}} {
		f := newFake(t)
		f.has("a", labels)
		f.answer("/info", send(c.status, rootless))
		f.answer("/_ping", func(w http.ResponseWriter, _ *http.Request) {
			if c.podman != "" {
				w.Header().Set("Libpod-Api-Version", c.podman)
			}
		})
		f.start()
		s, err := Inspect(t.Context(), Options{Socket: f.path})
		if err != nil || s.IsolatedHostNetwork != c.want || len(s.Containers) != 1 {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}
