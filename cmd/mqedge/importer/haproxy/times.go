package haproxy

import (
	"regexp"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

var timeText = regexp.MustCompile(`^(\d{1,12})(us|ms|s|m|h|d)?$`)

// noLimit is written where HAProxy waits for ever.
const noLimit = 365 * 24 * time.Hour

// parseSeconds is parseTime for the few times that are in seconds without a unit.
func parseSeconds(text string) (time.Duration, bool) {
	if _, isNumber := convert.Number(text); isNumber {
		text += "s"
	}
	return parseTime(text)
}

// parseTime parses a time of HAProxy: a number with a unit, or milliseconds without one.
func parseTime(text string) (time.Duration, bool) {
	units := map[string]time.Duration{
		"us": time.Microsecond, "ms": time.Millisecond, "": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
	}
	const maxTime = 10 * 365 * 24 * time.Hour
	m := timeText.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	n, _ := strconv.ParseInt(m[1], 10, 64)
	if time.Duration(n) > maxTime/units[m[2]] {
		return 0, false
	}
	return time.Duration(n) * units[m[2]], true
}

// timeout returns a timeout of a section, at least a millisecond; 0 if there is none, which means no limit.
func (im *importer) timeout(s *section, name string) (time.Duration, *line) {
	l := s.last("timeout", name)
	if l == nil {
		return 0, nil
	}
	t, ok := parseTime(l.arg(2))
	if ok && t == 0 {
		return 0, nil
	}
	if !ok || t < time.Millisecond {
		im.note(l, "skipped, because %s is not a duration that mqedge accepts", convert.Quote(l.arg(2)))
		return 0, nil
	}
	return t, l
}

// listenerTimeouts imports the timeouts for clients.
func (im *importer) listenerTimeouts(frontend, backend *section, first bind, l *configs.Listener, comments map[string]string) {
	client, clientLine := im.timeout(frontend, "client")
	server, serverLine := im.timeout(backend, "server")
	tunnel, tunnelLine := im.timeout(backend, "tunnel")
	if l.TLS != nil && client > 0 {
		l.HandshakeTimeout = min(client, time.Minute)
		comments[".handshake_timeout"] = "from timeout client, at most 60s"
	}
	if l.Protocol != "grpc" {
		idle, idleLine := client, clientLine
		serverIsShorter := server > 0 && (client == 0 || server < client)
		switch {
		case tunnel > 0:
			idle, idleLine = tunnel, tunnelLine
		case serverIsShorter && l.Protocol != "http": // For http, timeout server becomes the upstream's response_timeout.
			idle, idleLine = server, serverLine
			if client > 0 {
				im.noteStricter(serverLine,
					"mqedge has a single idle_timeout for both directions, so it uses this timeout, which is shorter "+
						"than timeout client")
			}
		}
		l.IdleTimeout, comments[".idle_timeout"] = noLimit, "HAProxy has no limit here"
		if idleLine != nil {
			l.IdleTimeout, comments[".idle_timeout"] = idle, im.Origin(idleLine.place())
		}
		if l.Protocol != "tcp" && l.Protocol != "http" {
			comments[".idle_timeout"] += ", for clients without keepalive"
		}
	}
	if inspect := frontend.last("tcp-request", "inspect-delay"); inspect != nil && l.Protocol == "mqtt" {
		if t, ok := parseTime(inspect.arg(2)); ok && t >= time.Millisecond {
			l.MQTT.ConnectTimeout = t
		}
	}
	if frontend.hasOption("clitcpka") || frontend.hasOption("tcpka") {
		l.TCP.SetKeepAlive(im.keepAliveIdle(frontend, "clitcpka-idle"))
	}
	if first.settings.userTimeout > 0 {
		l.TCP.UserTimeout = userTimeout(first.settings.userTimeout)
	}
}

// userTimeout returns the value of tcp.user_timeout that is nearest to that of tcp-ut.
func userTimeout(t time.Duration) time.Duration {
	return min(max(t, time.Second), 24*time.Hour)
}

// keepAliveIdle returns the idle time before the first TCP keepalive probe, from the line with this name or else the kernel's default.
func (im *importer) keepAliveIdle(s *section, name string) time.Duration {
	const kernelKeepAlive = 2 * time.Hour
	const maxKeepAlive = 9 * time.Hour // The maximum of tcp.keepalive.
	if l := s.last(name); l != nil {
		if t, ok := parseSeconds(l.arg(1)); ok && t >= time.Second {
			return min(t.Truncate(time.Second), maxKeepAlive)
		}
	}
	return kernelKeepAlive
}

// connectRate imports a limit for new connections.
func (im *importer) connectRate(f *section, l *configs.Listener) {
	limit := f.last("rate-limit", "sessions")
	if limit == nil {
		return
	}
	n, ok := convert.Number(limit.arg(2))
	if !ok {
		limit.addRisk("%s is not a number, so there is no limit", convert.Quote(limit.arg(2)))
	}
	if !ok || n == 0 {
		return
	}
	l.ConnectRate.PerSecond = n
	im.noteStricter(limit,
		"HAProxy leaves clients over this rate in the socket's backlog, but mqedge queues them, fairly between networks, "+
			"and refuses them if the queue is full")
	if l.Unlimited != nil {
		im.noteLost(limit, "rate-limit for some clients",
			"HAProxy applies this rate to all clients, but mqedge exempts %s, because unlimited covers both "+
				"max_connections_per_ip and connect_rate", convert.From(l.Unlimited...))
	}
}
