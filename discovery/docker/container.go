package docker

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Container is a container with labels of mqedge.
type Container struct {
	ID   string
	Name string
	Run  string // changes with every start

	Stopping time.Time // when it received a stop signal; zero if not

	Phase      Phase      `json:",omitempty"`
	Impairment Impairment `json:",omitempty"`

	OnHost bool // it has the host's network

	// EMQXName is the name of its EMQX node. It lacks the @ and the host if those are unknown, and is "" if nothing is known.
	EMQXName string `json:",omitempty"`

	Endpoints []Endpoint `json:"Offers"` // the name in the handover of released versions
	Reason    string     // why it has no endpoints, or is impaired
	Wrong     bool       // the reason is a mistake in the labels, not a state
	Warnings  []string   // about unknown labels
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
	Addr string // the address to check, in the form of Endpoint.Addr; "" = the endpoint itself
	Path string

	Interval, Timeout time.Duration // 0 if not set
	Rise, Fall        int           // 0 if not set
}

// listed is an entry of /containers/json.
type listed struct {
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
		PortBindings map[string][]mapping // ports to publish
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
		Ports    map[string][]mapping
		Networks map[string]attachment
	}
}

// mapping is a port of the host that leads to one of the container.
type mapping struct {
	HostIP   string `json:"HostIp"`
	HostPort string
}

// attachment is a container's connection to a network.
type attachment struct {
	IPAddress         string
	GlobalIPv6Address string
}

const rtmin = 34 // the first real-time signal that the C library leaves to programs

func (d details) runs() bool { return d.State.Running && !d.State.Restarting }

// joins returns the container whose network this one uses.
func (d details) joins() (id string, ok bool) {
	return strings.CutPrefix(d.HostConfig.NetworkMode, "container:")
}

// signals are the numbers of signals that images use to stop a process.
var signals = map[string]string{"HUP": "1", "INT": "2", "QUIT": "3", "KILL": "9", "USR1": "10", "USR2": "12", "TERM": "15"}

// stops reports whether a signal asks the container to stop.
func (d details) stops(signal string) bool {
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

// ended returns why the container does not run, or "".
func (d details) ended() string {
	s := d.State
	switch {
	case s.Restarting && s.ExitCode != 0:
		return fmt.Sprintf("it is restarting after it exited with code %d: check its log, and run mqedge doctor to look for port conflicts", s.ExitCode)
	case s.Restarting:
		return "it is restarting"
	case !s.Running && s.Error != "":
		return "the Docker Engine could not start it: " + clean(s.Error)
	case !s.Running:
		return "it has stopped"
	}
	return ""
}

// containers returns the current result, ordered by name.
func (a *Agent) containers() []Container {
	own := hostAddress{override: a.o.Host, own: a.o.Own()}
	out := make([]Container, 0, len(a.known))
	for id, k := range a.known {
		c := k.container(id, own)
		if k.previous == nil { // else the previous agent has logged them
			c.Warnings = append(c.Warnings, k.rootlessWarnings(c, a.isolated)...)
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(x, y Container) int {
		return cmp.Or(strings.Compare(x.Name, y.Name), strings.Compare(x.ID, y.ID))
	})
	return out
}

func (k *inspected) container(id string, own hostAddress) Container {
	d := k.details
	if k.previous != nil {
		return k.fromPrevious()
	}
	c := Container{ID: id, Name: clean(strings.TrimPrefix(d.Name, "/")), Run: d.State.StartedAt, Stopping: k.stopping, OnHost: k.onHost()}
	c.Name = cmp.Or(c.Name, id[:min(len(id), 12)])
	c.Phase = k.phase
	c.EMQXName = d.emqxName()
	switch {
	case k.failed != "" && d.Name == "":
		c.Reason = k.failed
		return c
	case k.ended != "":
		c.Reason = k.ended
	case !k.stopping.IsZero():
		c.Reason = "it is being stopped"
	default:
		c.Reason = d.ended()
	}
	runs := c.Reason == ""
	if runs {
		c.Impairment = cmp.Or(k.impairment, d.impairment())
		c.Reason = d.explain(c.Impairment)
	}
	specs, warnings, err := parseLabels(d.Config.Labels)
	c.Warnings = warnings
	if err == nil && runs && c.Phase != Booting {
		c.Endpoints, err = k.endpoints(specs, own)
	}
	if err != nil {
		c.Endpoints, c.Reason, c.Wrong = nil, err.Error(), true
	}
	return c
}

// fromPrevious returns the result of the previous agent, updated by events. The Engine has not reported the container yet.
func (k *inspected) fromPrevious() Container {
	c := *k.previous
	switch {
	case k.ended != "":
		c.Endpoints, c.Reason, c.Wrong = nil, k.ended, false
	case !k.stopping.IsZero():
		c.Endpoints, c.Reason, c.Wrong, c.Stopping = nil, "it is being stopped", false, k.stopping
	case k.impairment != "" && !c.Wrong:
		c.Impairment, c.Reason = k.impairment, k.details.explain(k.impairment)
	}
	return c
}

// onHost reports whether it uses the host's network, directly or through another container.
func (k *inspected) onHost() bool {
	mode := k.details.HostConfig.NetworkMode
	if k.target != nil {
		mode = k.target.HostConfig.NetworkMode
	}
	return mode == "host"
}

// endpoints returns the endpoints that the labels define.
func (k *inspected) endpoints(specs []spec, own hostAddress) ([]Endpoint, error) {
	var out []Endpoint
	for _, s := range specs {
		o, err := k.endpoint(s, own)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(p Endpoint) bool { return p.Service == o.Service && p.Addr == o.Addr }) {
			return nil, fmt.Errorf("label %s: service %s at %s is defined twice: remove one definition", s.label("service"), o.Service, o.Addr)
		}
		out = append(out, o)
	}
	return out, nil
}

func (k *inspected) endpoint(s spec, own hostAddress) (Endpoint, error) {
	server, err := k.details.server(s)
	if err != nil {
		return Endpoint{}, err
	}
	at, err := k.reach(server, s.network, own)
	if err != nil {
		return Endpoint{}, fmt.Errorf("%s: %w", s.label("service"), err)
	}
	o := Endpoint{
		Service: s.service, Addr: at.addr, Name: s.name, Weight: s.weight, SendProxy: cmp.Or(s.sendProxy, server.sendProxy), Tags: s.tags, Check: s.check, Note: at.note,
	}
	o.Check.Type = cmp.Or(o.Check.Type, server.check)
	port := s.checkPort
	if port == 0 && o.Check.Type == "emqx" {
		port = k.details.dashboard()
	}
	if port != 0 && o.Check.Type != "none" {
		there, err := k.reach(server.at(port), s.network, own)
		if err != nil {
			return Endpoint{}, fmt.Errorf("%s: %w", s.label("check"), err)
		}
		o.Check.Addr = there.addr
	}
	return o, nil
}

// summary contains what must change for the container to be logged again.
func (c Container) summary() string {
	var b strings.Builder
	state := c.Reason
	if c.Impairment != "" && !c.Wrong { // The reason quotes the HEALTHCHECK, whose output may differ each time.
		state = string(c.Impairment)
	}
	b.WriteString(c.Run + "|" + state)
	for _, o := range c.Endpoints {
		b.WriteString("|" + o.Service + " " + o.Addr)
	}
	return b.String()
}

// clean makes a short line of text that comes from others.
func clean(s string) string {
	s = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(s, "?"), func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }), " ")
	if r := []rune(s); len(r) > 160 {
		s = string(r[:160]) + "…"
	}
	return s
}

func parsePort(text string) (int, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a port from 1 to 65535", clean(text))
	}
	return int(n), nil
}
