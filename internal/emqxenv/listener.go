package emqxenv

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Listener is an EMQX listener, as far as the environment variables configure it.
type Listener struct {
	Port          int        // 0 if Bind has no valid port
	IP            netip.Addr // the zero value stands for all addresses
	Bind          string     // the address as it is written
	From          string     // the variable that sets the address; "" if the listener has its default address
	Off           bool       // the listener is disabled
	ProxyProtocol string     // "on", "off", or "" if no variable sets it
}

// These patterns find a setting in a variable whose value is a whole HOCON object, such as {bind = "0.0.0.0:1883", enable = false}.
var (
	bindPattern          = regexp.MustCompile(`(?i)(?:^|[{,\s"])bind"?\s*[:=]\s*("[^"]*"|[^",\s}]+)`)
	disabledPattern      = regexp.MustCompile(`(?i)(?:^|[{,\s"])enabled?"?\s*[:=]\s*"?false`)
	proxyProtocolPattern = regexp.MustCompile(`(?i)(?:^|[{,\s"])proxy_protocol"?\s*[:=]\s*"?(true|false)`)
)

// Listener reads a listener of EMQX 5 and later, such as EMQX_LISTENERS__TCP__DEFAULT. It is configured by one variable for each setting,
// or by one HOCON object. defaultPort is the port if EMQX creates this listener by default, and otherwise 0.
func (e Env) Listener(variable string, defaultPort int) Listener {
	object := e[variable]
	bind, from := e[variable+"__BIND"], variable+"__BIND"
	if m := bindPattern.FindStringSubmatch(object); bind == "" && m != nil {
		bind, from = m[1], variable
	}
	l := Listener{Port: defaultPort}
	if bind != "" || defaultPort == 0 {
		l = parseBind(bind, from)
	}
	l.Off = disabledPattern.MatchString(object)
	for _, setting := range []string{"__ENABLE", "__ENABLED"} {
		if v := e.keyword(variable + setting); v != "" {
			l.Off = v == "false"
		}
	}
	proxy := e.keyword(variable + "__PROXY_PROTOCOL")
	if m := proxyProtocolPattern.FindStringSubmatch(object); proxy == "" && m != nil {
		proxy = strings.ToLower(m[1])
	}
	l.ProxyProtocol = onOrOff(proxy)
	return l
}

// ListenerV4 reads a listener of EMQX 4, such as EMQX_LISTENER__TCP__EXTERNAL, whose value is its address. defaultBind is the address
// if the variable is not set.
func (e Env) ListenerV4(variable, defaultBind string) Listener {
	l := parseBind(defaultBind, "")
	if bind := e[variable]; bind != "" {
		l = parseBind(bind, variable)
	}
	l.ProxyProtocol = onOrOff(e.keyword(variable + "__PROXY_PROTOCOL"))
	return l
}

// ListenerNames returns the sorted names of the listeners in a section of EMQX 5 and later, such as EMQX_LISTENERS__TCP. DEFAULT is
// always among them.
func (e Env) ListenerNames(section string) []string {
	names := map[string]bool{"DEFAULT": true}
	for variable := range e {
		if rest, ok := strings.CutPrefix(variable, section+"__"); ok {
			name, _, _ := strings.Cut(rest, "__")
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// ConfiguredPorts returns, by port, the enabled listeners whose address is set by a __BIND variable, or by a listener variable of EMQX 4.
// It does not look for addresses in HOCON objects. Its caller, `mqedge doctor`, discards those objects because they may hold passwords.
func (e Env) ConfiguredPorts() map[int]Listener {
	ports := make(map[int]Listener)
	for _, name := range slices.Sorted(maps.Keys(e)) {
		var l Listener
		if variable, isBind := strings.CutSuffix(name, "__BIND"); isBind {
			l = e.Listener(variable, 0)
		} else if isListenerV4(name) {
			l = e.ListenerV4(name, "")
		}
		if l.Port != 0 && !l.Off {
			ports[l.Port] = l
		}
	}
	return ports
}

// isListenerV4 matches EMQX 4's variables for addresses, such as EMQX_LISTENER__TCP__EXTERNAL and EMQX_DASHBOARD__LISTENER__HTTP.
func isListenerV4(name string) bool {
	parts := strings.Split(name, "__")
	if len(parts) != 3 {
		return false
	}
	return parts[0] == "EMQX_LISTENER" || parts[1] == "LISTENER" && (parts[0] == "EMQX_DASHBOARD" || parts[0] == "EMQX_MANAGEMENT")
}

// parseBind parses PORT, IP:PORT and :PORT.
func parseBind(bind, from string) Listener {
	l := Listener{Bind: unquote(bind), From: from}
	host, port := "", l.Bind
	if i := strings.LastIndexByte(l.Bind, ':'); i >= 0 {
		host, port = strings.Trim(l.Bind[:i], "[]"), l.Bind[i+1:]
	}
	l.Port = parsePort(port)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() && ip.Zone() == "" {
		l.IP = ip.Unmap()
	}
	return l
}

func onOrOff(keyword string) string {
	switch keyword {
	case "true", "on":
		return "on"
	case "false", "off":
		return "off"
	}
	return ""
}
