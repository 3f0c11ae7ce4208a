package haproxy

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// checkSettings are the health check settings of a server. mqedge has only one set for a whole upstream.
type checkSettings struct {
	check            bool
	inter            time.Duration
	rise, fall       int
	shutdownSessions bool // From "on-marked-down shutdown-sessions".
}

// health imports the checks of a backend's servers, and how failed connections count.
func (im *importer) health(b *section, servers []server, l *configs.Listener, u *configs.Upstream) {
	if len(servers) == 0 {
		return
	}
	settingsOf := func(s server) checkSettings {
		if !s.check {
			return checkSettings{}
		}
		return checkSettings{
			check: true, inter: s.inter, rise: s.rise, fall: s.fall, shutdownSessions: s.shutdownSessions && l.Protocol != "grpc",
		}
	}
	common := mostCommon(servers, settingsOf)
	if !common.check { // If most servers have no check, use the first server that has one.
		for _, s := range servers {
			if s.check && !common.check {
				common = settingsOf(s)
			}
		}
	}
	for _, s := range servers {
		if settingsOf(s) != common {
			im.note(s.line, "its health check differs from that of the other servers, and mqedge uses one check for the whole upstream")
		}
		if s.observe {
			u.Health.Passive.MaxFails = s.errorLimit
		}
	}
	if !common.check {
		return
	}
	a := &u.Health.Active
	a.Interval, a.Rise, a.Fall = max(common.inter, 100*time.Millisecond), max(common.rise, 1), max(common.fall, 1)
	a.Port = checkPorts(servers, u)
	a.Timeout = min(a.Interval, configs.DefaultUpstream().Health.Active.Timeout)
	if t, line := im.timeout(b, "check"); line != nil {
		a.Timeout = min(max(t, 100*time.Millisecond), a.Interval)
	}
	im.checkType(b, l, a, checksOtherPort(b, servers))
	if common.shutdownSessions {
		u.Health.OnDown = "close"
	}
	if a.Port > math.MaxUint16 {
		a.Port = 0
	}
}

// checkPorts returns the check port that all checked servers share. If they differ, it sets each endpoint's CheckPort and returns 0.
func checkPorts(servers []server, u *configs.Upstream) int {
	first := servers[slices.IndexFunc(servers, func(s server) bool { return s.check })].checkPort
	if !slices.ContainsFunc(servers, func(s server) bool { return s.check && s.checkPort != first }) {
		return first
	}
	for i := range u.Endpoints { // u.Endpoints[i] was made from servers[i].
		u.Endpoints[i].CheckPort = servers[i].checkPort
	}
	return 0
}

// authorization returns the Authorization header of a check: from http-check send, or from the version in option httpchk.
func authorization(lines []*line) (value string) {
	for _, l := range lines {
		for i, word := range l.words {
			if word == "hdr" && strings.EqualFold(l.arg(i+1), "Authorization") {
				value = l.arg(i + 2)
			}
			for field := range strings.SplitSeq(word, "\r\n") {
				if name, text, found := strings.Cut(field, ":"); found && strings.EqualFold(name, "Authorization") {
					value = strings.TrimSpace(text)
				}
			}
		}
	}
	if strings.ContainsFunc(value, convert.Control) {
		return ""
	}
	return value
}

// checksOtherPort reports whether a check connects to another port than clients do.
func checksOtherPort(b *section, servers []server) bool {
	ownCheckPort := func(s server) bool {
		return s.checkPort != 0 && !strings.HasSuffix(s.endpoint.Address, ":"+strconv.Itoa(s.checkPort))
	}
	connects := slices.Concat(b.allLines("http-check", "connect"), b.allLines("tcp-check", "connect"))
	return slices.ContainsFunc(servers, ownCheckPort) || slices.ContainsFunc(connects, func(l *line) bool { return slices.Contains(l.words, "port") })
}

// checkType sets the type of the check. gRPC servers get a gRPC check, unless HAProxy checks another port, which need not speak gRPC.
func (im *importer) checkType(b *section, l *configs.Listener, a *configs.Active, otherPort bool) {
	a.Type = "tcp"
	http := b.last("option", "httpchk")
	rules := append(b.allLines("tcp-check", "send"), append(b.allLines("tcp-check", "send-binary"), b.allLines("tcp-check", "expect")...)...)
	connect := b.last("tcp-check", "connect")
	switch {
	case l.Protocol == "grpc" && !otherPort:
		a.Type = "grpc"
		if http != nil {
			im.note(http, "gRPC servers get a check of type grpc instead, which a server without grpc.health.v1 passes too")
		}
	case http != nil:
		im.httpCheck(b, http, l, a)
	case len(rules) > 0 && l.Protocol == "mqtt":
		a.Type = "mqtt"
		im.Detail(rules[0].place(), "imported as mqedge's own MQTT check, which connects as a client, pings and disconnects")
	case len(rules) > 0:
		im.noteLost(rules[0], "this health check",
			"skipped, because mqedge cannot send or expect custom data in a check: it only tests that it can connect")
	}
	if connect != nil && a.Port == 0 && a.Type == "tcp" {
		for i, word := range connect.words {
			if n, ok := convert.Number(connect.arg(i + 1)); word == "port" && ok {
				a.Port = n
			}
		}
	}
}

// httpCheck imports an HTTP check. For EMQX's API, mqedge has its own type.
func (im *importer) httpCheck(b *section, option *line, listener *configs.Listener, a *configs.Active) {
	path := "/"
	if option.arg(2) != "" {
		path = option.arg(2)
	}
	if option.arg(3) != "" {
		path = option.arg(3)
	}
	for _, l := range b.allLines("http-check", "send") {
		for i, word := range l.words {
			if word == "uri" && l.arg(i+1) != "" {
				path = l.arg(i + 1)
			}
		}
	}
	for _, l := range b.allLines("http-check", "connect") {
		for i, word := range l.words {
			if n, ok := convert.Number(l.arg(i + 1)); word == "port" && ok && a.Port == 0 {
				a.Port = n
			} else if word == "ssl" {
				im.note(l, "ssl is skipped, because this check uses plain HTTP in mqedge")
			}
		}
	}
	for _, l := range b.allLines("http-check", "expect") {
		im.note(l, "skipped, because a check of type http accepts any status from 200 to 399, and one of type emqx interprets EMQX's "+
			"response itself")
	}
	if !strings.HasPrefix(path, "/") || strings.ContainsFunc(path, func(c rune) bool { return c <= ' ' || c > '~' }) {
		im.note(option, "%s is not a valid path, so the check uses /", convert.Quote(path))
		path = "/"
	}
	switch {
	case listener.Protocol == "grpc": // These servers are not EMQX, whatever the path.
		a.Type, a.Path = "http", path
	case strings.Contains(path, "availability_check"):
		a.Type = "emqx"
		if path != "/api/v5/load_rebalance/availability_check" {
			a.Path = path
		}
	case path == "/status":
		a.Type = "emqx"
	default:
		a.Type, a.Path = "http", path
	}
	a.Authorization = authorization(append([]*line{option}, b.allLines("http-check", "send")...))
	const dashboardPort = 18083
	if a.Type == "emqx" && a.Port == dashboardPort { // That is the default port for type emqx.
		a.Port = 0
	}
}
