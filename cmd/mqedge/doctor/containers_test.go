package doctor

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/docker"
)

// withContainers is a host that an agent is to run on.
func withContainers(e Engine) (*configs.Config, *Host) {
	c := configs.Default()
	gossip, section := configs.DefaultGossip(), configs.DefaultDocker()
	gossip.Docker = &section
	c.Gossip = &gossip
	return &c, &Host{Engine: &e, Sysctls: map[string]string{"net.ipv4.ip_local_port_range": "32768 60999"}}
}

func TestAContainerThatCannotBeAnnouncedIsFound(t *testing.T) {
	text := Examine(withContainers(engine(
		docker.Surveyed{Name: "good", Endpoints: []docker.Endpoint{{Service: "emqx", Addr: ":1883"}}},
		docker.Surveyed{Name: "bad", Wrong: true, Reason: "label mqedge.port is missing"},
		docker.Surveyed{Name: "stopped", Reason: "it has stopped"},
		docker.Surveyed{Name: "odd", Warnings: []string{"label mqedge.wieght means nothing"}},
	))).Text(0)
	for _, want := range []string{"warning  some containers have mqedge labels, but cannot be announced", "bad: label mqedge.port is missing", "note     some containers have mqedge labels that have no effect", "odd: label mqedge.wieght"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "stopped") || strings.Contains(text, "good") {
		t.Errorf("what is no mistake is in\n%s", text)
	}
}

func TestAnEngineThatCannotBeAskedIsFound(t *testing.T) {
	text := Examine(withContainers(Engine{Err: errors.New("this user may not open /var/run/docker.sock")})).Text(0)
	if !strings.Contains(text, "error    no container can be announced") || !strings.Contains(text, "gossip.docker.socket: this user may not open") {
		t.Error(text)
	}
}

func TestAnEngineThatTimesOutIsNotedWithoutADockerSection(t *testing.T) {
	c := parse(t, `gossip: {bind: "127.0.0.1:0", announce: [{service: emqx, address: ":1883"}]}`)
	expired, cancel := context.WithTimeout(t.Context(), 0) // So no Engine is contacted.
	defer cancel()
	var h Host
	h.inspectEngine(expired, c, newNeeds(c))
	if got := findings("containers", c, &h); len(got) != 1 || got[0].Severity != Note {
		t.Errorf("findings = %+v, want one note", got)
	}
}

// engine is one with these containers.
func engine(containers ...docker.Surveyed) Engine {
	return Engine{Containers: containers}
}

// onHost is a container with the host's network that works and needs these ports.
func onHost(name string, ports ...docker.Port) docker.Surveyed {
	return docker.Surveyed{Name: name, OnHost: true, Labelled: true, Ports: ports, Running: true}
}

func port(at, from string) docker.Port {
	return docker.Port{At: netip.MustParseAddrPort(at), From: from}
}

func TestPortsOfContainersMayBeTakenByOutgoingConnections(t *testing.T) {
	text := Examine(withContainers(engine(
		onHost("emqx1", port("0.0.0.0:41871", "EMQX_LISTENERS__TCP__DEFAULT__BIND")), onHost("emqx2", port("0.0.0.0:21871", "mqedge.port")),
	))).Text(0)
	if !strings.Contains(text, "41871  container emqx1") || strings.Contains(text, "21871") {
		t.Error(text)
	}
}
