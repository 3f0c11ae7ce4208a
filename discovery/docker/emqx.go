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

// server is a server process in a container.
type server struct {
	port      int
	ip        netip.Addr // the address that it listens on; not valid means all
	from      string     // the variable that configures it
	sendProxy string     // as in Endpoint
	check     string     // the suitable type of check
}

// at returns another port of the same container.
func (s server) at(port int) server { return server{port: port} }

const (
	defaultListener  = 1883
	defaultDashboard = 18083
)

// server returns the server of a service, by its labels and, for EMQX, by its environment.
func (d details) server(s spec) (server, error) {
	if !d.isEMQX() {
		if s.port == 0 {
			return server{}, fmt.Errorf("label %s is missing: set it to the port that the server in the container listens on; mqedge detects the port only for EMQX", s.label("port"))
		}
		return server{port: s.port, check: "tcp"}, nil
	}
	all := d.listeners()
	if s.port != 0 {
		for _, l := range all {
			if l.port == s.port && l.err == nil {
				return l.server, nil
			}
		}
		return server{port: s.port, check: "tcp"}, nil // it may use another protocol
	}
	var others []listener
	var unread error // a variable that may configure the default listener
	for _, l := range all {
		switch {
		case l.main && !l.off && (l.from != "" || unread == nil):
			if l.err != nil {
				return server{}, fmt.Errorf("%w: set the label %s to the port", l.err, s.label("port"))
			}
			return l.server, nil
		case l.whole:
			unread = l.err
		case !l.off && l.err == nil:
			others = append(others, l)
		}
	}
	switch {
	case unread != nil:
		return server{}, fmt.Errorf("%w: set the label %s to the port", unread, s.label("port"))
	case len(others) == 1:
		return others[0].server, nil
	}
	return server{}, fmt.Errorf("its default TCP listener is disabled and %d other listeners are enabled: set the label %s to the port to use", len(others), s.label("port"))
}

var emqxImages = []string{"emqx", "emqx-ee", "emqx-enterprise", "emqx-edge"}

// isEMQX checks the name of the image, where its program is, and the variables for listeners.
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

// isOld reports whether it is EMQX 4, whose variables have other names. It uses the tag of the image, or else the variables.
func (d details) isOld(env emqxenv.Env) bool {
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

// listener is a TCP listener of EMQX.
type listener struct {
	server
	main  bool // it exists unless it was turned off
	off   bool
	whole bool  // not a listener, but a variable that configures several
	err   error // the port cannot be determined
}

// listeners returns the default listener and those that the environment configures.
func (d details) listeners() []listener {
	env := d.environment()
	if d.isOld(env) {
		return oldListeners(env)
	}
	var out []listener
	for _, whole := range []string{"EMQX_LISTENERS", "EMQX_LISTENERS__TCP"} {
		if env[whole] != "" {
			out = append(out, listener{whole: true, err: fmt.Errorf("%s sets a whole configuration section, which mqedge does not parse", whole)})
		}
	}
	for _, name := range env.ListenerNames("EMQX_LISTENERS__TCP") { // variables for several listeners come first
		defaultPort := 0
		if name == "DEFAULT" {
			defaultPort = defaultListener
		}
		out = append(out, newListener(env.Listener("EMQX_LISTENERS__TCP__"+name, defaultPort), name == "DEFAULT"))
	}
	return out
}

func newListener(from emqxenv.Listener, main bool) listener {
	l := listener{main: main, off: from.Off}
	l.server = server{port: from.Port, ip: from.IP, from: from.From, sendProxy: from.ProxyProtocol, check: "mqtt"}
	if from.Port == 0 {
		bind := clean(from.Bind)
		l.err = fmt.Errorf("cannot parse %s=%s: %q is not a port from 1 to 65535", from.From, bind, bind[strings.LastIndexByte(bind, ':')+1:])
	}
	return l
}

// oldListeners returns the listeners of EMQX 4: external on port 1883, and others by name.
func oldListeners(env emqxenv.Env) []listener {
	const of = "EMQX_LISTENER__TCP__"
	names := map[string]bool{"EXTERNAL": true}
	for name := range env {
		if rest, ok := strings.CutPrefix(name, of); ok && !strings.Contains(rest, "__") && rest != "INTERNAL" {
			names[rest] = true
		}
	}
	var out []listener
	for _, name := range slices.Sorted(maps.Keys(names)) {
		out = append(out, newListener(env.ListenerV4(of+name, strconv.Itoa(defaultListener)), name == "EXTERNAL"))
	}
	return out
}

// dashboard returns the port of EMQX's HTTP API.
func (d details) dashboard() int {
	env := d.environment()
	if d.isOld(env) {
		return cmp.Or(env.ListenerV4("EMQX_MANAGEMENT__LISTENER__HTTP", "").Port, 8081)
	}
	return cmp.Or(env.Listener("EMQX_DASHBOARD__LISTENERS__HTTP", 0).Port, defaultDashboard)
}
