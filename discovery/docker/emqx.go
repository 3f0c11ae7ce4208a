package docker

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/internal/emqxenv"
)

// server is a listening port inside a container.
type server struct {
	port         int
	ip           netip.Addr // The bind address. Zero means all addresses.
	bindVariable string     // The environment variable that sets the address, or "".
	sendProxy    string     // See [Endpoint].SendProxy.
	checkType    string     // The default type of health check.
}

// otherPort returns a server for another port of the same container. None of s's settings apply to that port.
func (s server) otherPort(port int) server { return server{port: port} }

const (
	defaultMQTTPort      = 1883
	defaultDashboardPort = 18083
)

// findServer returns the server for a service that the labels define. If no label gives the port, it uses EMQX's default TCP listener, or
// else the only other enabled one.
func (d details) findServer(s serviceSpec) (server, error) {
	if !d.isEMQX() {
		if s.port == 0 {
			return server{}, fmt.Errorf("label %s is missing: set it to the port that the server in the container listens on; mqedge detects the port only for EMQX", s.label("port"))
		}
		return server{port: s.port, checkType: "tcp"}, nil
	}
	listeners := d.listeners()
	if s.port != 0 {
		for _, l := range listeners {
			if l.port == s.port && l.err == nil {
				return l.server, nil
			}
		}
		return server{port: s.port, checkType: "tcp"}, nil // The port may not speak plain MQTT.
	}
	var others []listener
	var sectionErr error
	for _, l := range listeners {
		// An unparsed section may change the default listener's port, unless a variable sets that port. Such sections are listed first.
		portIsCertain := l.bindVariable != "" || sectionErr == nil
		switch {
		case l.isDefault && !l.disabled && portIsCertain:
			if l.err != nil {
				return server{}, fmt.Errorf("%w: set the label %s to the port", l.err, s.label("port"))
			}
			return l.server, nil
		case l.isUnparsedSection:
			sectionErr = l.err
		case !l.disabled && l.err == nil:
			others = append(others, l)
		}
	}
	switch {
	case sectionErr != nil:
		return server{}, fmt.Errorf("%w: set the label %s to the port", sectionErr, s.label("port"))
	case len(others) == 1:
		return others[0].server, nil
	}
	return server{}, fmt.Errorf("its default TCP listener is disabled and %d other listeners are enabled: set the label %s to the port to use", len(others), s.label("port"))
}

var emqxImages = []string{"emqx", "emqx-ee", "emqx-enterprise", "emqx-edge"}

// isEMQX guesses whether the container runs EMQX, from its image name, working directory, command and environment.
func (d details) isEMQX() bool {
	name, _ := imageName(d.Config.Image)
	if slices.Contains(emqxImages, name) || d.Config.WorkingDir == "/opt/emqx" {
		return true
	}
	isProgram := func(arg string) bool { return strings.HasSuffix(arg, "/bin/emqx") }
	isListener := func(v string) bool {
		return strings.HasPrefix(v, "EMQX_LISTENERS__") || strings.HasPrefix(v, "EMQX_LISTENER__")
	}
	return slices.ContainsFunc(slices.Concat(d.Config.Entrypoint, d.Config.Cmd), isProgram) || slices.ContainsFunc(d.Config.Env, isListener)
}

// imageName splits registry:5000/emqx/emqx-ee:4.4.19@sha256:….
func imageName(image string) (name, tag string) {
	image, _, _ = strings.Cut(image, "@")
	image = image[strings.LastIndexByte(image, '/')+1:]
	name, tag, _ = strings.Cut(image, ":")
	return name, tag
}

func (d details) environment() emqxenv.Env { return emqxenv.Parse(d.Config.Env) }

// isEMQX4 reports whether the container runs EMQX 4 or 3, whose variables have other names. It uses the image tag, or else the variables.
func (d details) isEMQX4(env emqxenv.Env) bool {
	name, tag := imageName(d.Config.Image)
	tag = strings.TrimPrefix(tag, "v")
	if slices.Contains(emqxImages, name) && tag != "" && tag[0] >= '0' && tag[0] <= '9' {
		return strings.HasPrefix(tag, "4.") || strings.HasPrefix(tag, "3.") || tag == "4" || tag == "3"
	}
	old := false
	for name := range env {
		if strings.HasPrefix(name, "EMQX_LISTENERS__") {
			return false
		}
		old = old || strings.HasPrefix(name, "EMQX_LISTENER__")
	}
	return old
}

// listener is a TCP listener of EMQX, or a placeholder for listeners that mqedge cannot read.
type listener struct {
	server
	isDefault         bool // EMQX creates this listener even if nothing configures it.
	disabled          bool
	isUnparsedSection bool  // The placeholder for a variable, such as EMQX_LISTENERS, that sets a whole configuration section.
	err               error // Why the port is unknown, or nil.
}

// listeners returns the default listener and those that the environment configures. Placeholders come first.
func (d details) listeners() []listener {
	env := d.environment()
	if d.isEMQX4(env) {
		return emqx4Listeners(env)
	}
	var out []listener
	for _, section := range []string{"EMQX_LISTENERS", "EMQX_LISTENERS__TCP"} {
		if env[section] != "" {
			err := fmt.Errorf("%s sets a whole configuration section, which mqedge does not parse", section)
			out = append(out, listener{isUnparsedSection: true, err: err})
		}
	}
	for _, name := range env.ListenerNames("EMQX_LISTENERS__TCP") {
		defaultPort := 0
		if name == "DEFAULT" {
			defaultPort = defaultMQTTPort
		}
		out = append(out, newListener(env.Listener("EMQX_LISTENERS__TCP__"+name, defaultPort), name == "DEFAULT"))
	}
	return out
}

func newListener(parsed emqxenv.Listener, isDefault bool) listener {
	l := listener{
		isDefault: isDefault, disabled: parsed.Off,
		port: parsed.Port, ip: parsed.IP, bindVariable: parsed.From, sendProxy: parsed.ProxyProtocol, checkType: "mqtt",
	}
	if parsed.Port == 0 {
		bind := sanitize(parsed.Bind)
		l.err = fmt.Errorf("cannot parse %s=%s: %q is not a port from 1 to 65535", parsed.From, bind, bind[strings.LastIndexByte(bind, ':')+1:])
	}
	return l
}

// emqx4Listeners returns the listeners of EMQX 4: external on port 1883, and others by name.
func emqx4Listeners(env emqxenv.Env) []listener {
	const tcpPrefix = "EMQX_LISTENER__TCP__"
	names := map[string]bool{"EXTERNAL": true}
	for name := range env {
		if rest, ok := strings.CutPrefix(name, tcpPrefix); ok && !strings.Contains(rest, "__") && rest != "INTERNAL" {
			names[rest] = true
		}
	}
	var out []listener
	for _, name := range slices.Sorted(maps.Keys(names)) {
		out = append(out, newListener(env.ListenerV4(tcpPrefix+name, strconv.Itoa(defaultMQTTPort)), name == "EXTERNAL"))
	}
	return out
}

// apiPort returns the port of EMQX's HTTP API.
func (d details) apiPort() int {
	env := d.environment()
	if d.isEMQX4(env) {
		return cmp.Or(env.ListenerV4("EMQX_MANAGEMENT__LISTENER__HTTP", "").Port, 8081)
	}
	return cmp.Or(env.Listener("EMQX_DASHBOARD__LISTENERS__HTTP", 0).Port, defaultDashboardPort)
}
