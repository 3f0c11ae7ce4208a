package docker

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/mqedge/mqedge/internal/safetext"
)

// Container is a Docker container with mqedge.* labels.
type Container struct {
	ID   string
	Name string
	Run  string // Docker's StartedAt timestamp, which identifies one run of the container.

	Stopping time.Time // When it received a stop signal, or zero.

	Phase      Phase      `json:",omitempty"` // Whether it has been healthy since its start.
	Impairment Impairment `json:",omitempty"` // Paused, Unhealthy, Starting or "".

	OnHost bool // It uses the host's network.

	// EMQXName is the name of its EMQX node. It lacks the @ and the host if those are unknown, and is "" if nothing is known.
	EMQXName string `json:",omitempty"`

	Endpoints []Endpoint `json:"Offers"` // The key is part of the state that an upgrade passes on.
	Reason    string     // Why it has no endpoints, or is impaired.
	Wrong     bool       // Reason is a misconfiguration, such as an invalid label.
	Warnings  []string   // For example about unknown labels.
}

// Endpoint is an endpoint in a container.
type Endpoint struct {
	Service   string
	Addr      string // IP:port; an empty host stands for the address of this host
	Name      string `json:",omitempty"` // "" if not set
	Weight    int    // 0 if not set
	SendProxy string // off, v1 or v2; "on" is either version; "" if unknown
	Tags      map[string]string
	Check     Check
	Note      string // a hint about the address, for operators; may be empty
}

// Check is how to check whether an Endpoint works.
type Check struct {
	Type string // none, tcp, mqtt, http, emqx or grpc
	Addr string // The address to check, formatted like Endpoint.Addr. Empty means the endpoint itself.
	Path string

	Interval, Timeout time.Duration // 0 if not set
	Rise, Fall        int           // 0 if not set
}

// listEntry is an entry of /containers/json.
type listEntry struct {
	ID     string `json:"Id"`
	Names  []string
	Image  string
	Labels map[string]string
	Ports  []struct {
		IP         string
		PublicPort int
	}
}

// details are the fields of /containers/ID/json that are used here.
type details struct {
	ID    string `json:"Id"`
	Name  string
	State struct {
		Status     string
		Running    bool
		Paused     bool
		Restarting bool
		StartedAt  string
		ExitCode   int
		Error      string // why the Engine could not start it
		Health     healthcheck
	}
	RestartCount int
	HostConfig   struct {
		NetworkMode  string
		PortBindings map[string][]portBinding // ports to publish
	}
	Config struct {
		Hostname    string
		Image       string
		Env         []string
		Cmd         []string
		Entrypoint  []string
		WorkingDir  string
		Labels      map[string]string
		StopSignal  string
		Healthcheck struct{ StartPeriod time.Duration }
	}
	NetworkSettings struct {
		Ports    map[string][]portBinding
		Networks map[string]attachment
	}
}

// portBinding is the host address at which a container's port is published.
type portBinding struct {
	HostIP   string `json:"HostIp"`
	HostPort string
}

// attachment is a container's connection to a network.
type attachment struct {
	IPAddress         string
	GlobalIPv6Address string
}

const rtmin = 34 // the first real-time signal that the C library leaves to programs

func (d details) isRunning() bool { return d.State.Running && !d.State.Restarting }

// networkOwnerID returns the container whose network this one shares (--network container:ID).
func (d details) networkOwnerID() (id string, ok bool) {
	return strings.CutPrefix(d.HostConfig.NetworkMode, "container:")
}

// signals are the numbers of signals that images use to stop a process.
var signals = map[string]string{"HUP": "1", "INT": "2", "QUIT": "3", "KILL": "9", "USR1": "10", "USR2": "12", "TERM": "15"}

// isStopSignal reports whether a signal asks the container to stop.
func (d details) isStopSignal(signal string) bool {
	number := func(s string) string {
		s = strings.TrimPrefix(strings.ToUpper(s), "SIG")
		if n, err := strconv.Atoi(strings.TrimPrefix(s, "RTMIN+")); err == nil && strings.HasPrefix(s, "RTMIN+") {
			return strconv.Itoa(rtmin + n)
		}
		return cmp.Or(signals[s], s)
	}
	switch s := number(signal); s {
	case "2", "3", "9", "15":
		return true
	default:
		return s != "" && s == number(d.Config.StopSignal)
	}
}

// endReason returns why the container does not run, or "".
func (d details) endReason() string {
	s := d.State
	switch {
	case s.Restarting && s.ExitCode != 0:
		return fmt.Sprintf("it is restarting after it exited with code %d: check its log, and run mqedge doctor to look for port conflicts", s.ExitCode)
	case s.Restarting:
		return "it is restarting"
	case !s.Running && s.Error != "":
		return "the Docker Engine could not start it: " + sanitize(s.Error)
	case !s.Running:
		return "it has stopped"
	}
	return ""
}

// containers returns the known containers, ordered by name.
func (a *Agent) containers() []Container {
	host := hostAddress{override: a.o.Host, ownIP: a.o.Own()}
	out := make([]Container, 0, len(a.known))
	for id, k := range a.known {
		c := k.container(id, host)
		if k.inherited == nil { // An inherited container already has these warnings.
			c.Warnings = append(c.Warnings, k.rootlessWarnings(c, a.isolated)...)
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(x, y Container) int {
		return cmp.Or(strings.Compare(x.Name, y.Name), strings.Compare(x.ID, y.ID))
	})
	return out
}

func (k *knownContainer) container(id string, host hostAddress) Container {
	d := k.details
	if k.inherited != nil {
		return k.fromInherited()
	}
	c := Container{
		ID: id, Name: sanitize(strings.TrimPrefix(d.Name, "/")), Run: d.State.StartedAt, Stopping: k.stopSignalAt, OnHost: k.onHost(),
	}
	c.Name = cmp.Or(c.Name, id[:min(len(id), 12)])
	c.Phase = k.phase
	c.EMQXName = d.emqxName()
	neverInspected := d.Name == ""
	switch {
	case k.inspectError != "" && neverInspected:
		c.Reason = k.inspectError
		return c
	case k.endReason != "":
		c.Reason = k.endReason
	case !k.stopSignalAt.IsZero():
		c.Reason = "it is being stopped"
	default:
		c.Reason = d.endReason()
	}
	isRunning := c.Reason == ""
	if isRunning {
		c.Impairment = cmp.Or(k.impairment, d.impairment())
		c.Reason = d.explain(c.Impairment)
	}
	specs, warnings, err := parseLabels(d.Config.Labels)
	c.Warnings = warnings
	if err == nil && isRunning && c.Phase != Booting {
		c.Endpoints, err = k.endpoints(specs, host)
	}
	if err != nil {
		c.Endpoints, c.Reason, c.Wrong = nil, err.Error(), true
	}
	return c
}

// fromInherited returns a container that has not been inspected yet, as the Agent before a reload or an upgrade reported it. Later events
// are applied.
func (k *knownContainer) fromInherited() Container {
	c := *k.inherited
	switch {
	case k.endReason != "":
		c.Endpoints, c.Reason, c.Wrong = nil, k.endReason, false
	case !k.stopSignalAt.IsZero():
		c.Endpoints, c.Reason, c.Wrong, c.Stopping = nil, "it is being stopped", false, k.stopSignalAt
	case k.impairment != "" && !c.Wrong:
		c.Impairment, c.Reason = k.impairment, k.details.explain(k.impairment)
	}
	return c
}

// onHost reports whether the container uses the host's network, directly or through another container.
func (k *knownContainer) onHost() bool {
	mode := k.details.HostConfig.NetworkMode
	if k.networkOwner != nil {
		mode = k.networkOwner.HostConfig.NetworkMode
	}
	return mode == "host"
}

// endpoints returns the endpoints that the labels define.
func (k *knownContainer) endpoints(specs []serviceSpec, host hostAddress) ([]Endpoint, error) {
	var out []Endpoint
	for _, s := range specs {
		e, err := k.endpoint(s, host)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(p Endpoint) bool { return p.Service == e.Service && p.Addr == e.Addr }) {
			return nil, fmt.Errorf("label %s: service %s at %s is defined twice: remove one definition", s.label("service"), e.Service, e.Addr)
		}
		out = append(out, e)
	}
	return out, nil
}

func (k *knownContainer) endpoint(s serviceSpec, host hostAddress) (Endpoint, error) {
	server, err := k.details.findServer(s)
	if err != nil {
		return Endpoint{}, err
	}
	serverLocation, err := k.locate(server, s.network, host)
	if err != nil {
		return Endpoint{}, fmt.Errorf("%s: %w", s.label("service"), err)
	}
	e := Endpoint{
		Service: s.service, Addr: serverLocation.addr, Name: s.name, Weight: s.weight, SendProxy: cmp.Or(s.sendProxy, server.sendProxy),
		Tags: s.tags, Check: s.check, Note: serverLocation.note,
	}
	e.Check.Type = cmp.Or(e.Check.Type, server.checkType)
	port := s.checkPort
	if port == 0 && e.Check.Type == "emqx" {
		port = k.details.apiPort()
	}
	if port != 0 && e.Check.Type != "none" {
		checkLocation, err := k.locate(server.otherPort(port), s.network, host)
		if err != nil {
			return Endpoint{}, fmt.Errorf("%s: %w", s.label("check"), err)
		}
		e.Check.Addr = checkLocation.addr
	}
	return e, nil
}

// logKey returns a summary of the container. The container is logged again whenever the summary changes.
func (c Container) logKey() string {
	var b strings.Builder
	state := c.Reason
	if c.Impairment != "" && !c.Wrong { // The reason quotes the HEALTHCHECK, whose output may differ each time.
		state = string(c.Impairment)
	}
	b.WriteString(c.Run + "|" + state)
	for _, e := range c.Endpoints {
		b.WriteString("|" + e.Service + " " + e.Addr)
	}
	return b.String()
}

// sanitize turns untrusted text into one short, printable line.
func sanitize(s string) string {
	s = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(s, "?"), func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }), " ")
	return safetext.Truncate(s, 160)
}

func parsePort(text string) (int, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a port from 1 to 65535", sanitize(text))
	}
	return int(n), nil
}
