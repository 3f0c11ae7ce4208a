package nginx

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// accessLog imports the first usable access_log of the stream blocks, or else of their servers, because mqedge has a single access log.
func (im *importer) accessLog(streams []*directive) {
	var logs []*directive
	for _, stream := range streams {
		logs = append(logs, stream.named("access_log")...)
	}
	for _, stream := range streams {
		for _, server := range stream.named("server") {
			logs = append(logs, server.named("access_log")...)
		}
	}
	var chosen *directive
	for _, d := range logs {
		switch {
		case len(d.args) == 0:
			im.note(d, "skipped, because it names no file")
		case d.args[0] == "off" && chosen != nil:
			im.note(d, "mqedge has one access log for all listeners, so these connections are logged too, in the log from line %d",
				chosen.line)
		case d.args[0] == "off":
		case chosen != nil && slices.Equal(d.args, chosen.args):
		case chosen != nil:
			im.note(d, "skipped, because mqedge has one access log for all listeners and uses the one from line %d; add $listener to the "+
				"format to tell listeners apart", chosen.line)
		case im.tryAccessLog(d, streams):
			chosen = d
		}
	}
	if chosen == nil {
		im.Config.AccessLog.Path = ""
		im.Comments["access_log.path"] = "nginx's stream block has no access log either; \"-\" is stdout"
		if streams == nil {
			im.Comments["access_log.path"] = "nginx's HTTP access log is not imported; \"-\" is stdout"
		}
		return
	}
	im.Comments["access_log"] = im.Origin(chosen.place())
}

// tryAccessLog imports the access_log directive d. It returns false if mqedge cannot write that log.
func (im *importer) tryAccessLog(d *directive, streams []*directive) bool {
	path := d.args[0]
	switch {
	case toSyslog(d):
		im.Config.AccessLog.Syslog, path = im.syslog(d), "-"
	case strings.Contains(path, "$"):
		im.note(d, "skipped, because mqedge does not support variables in the path of a log")
		return false
	case strings.ContainsFunc(path, convert.Control):
		im.note(d, "skipped, because the path contains a control character or invalid UTF-8")
		return false
	case path == "/dev/stdout":
		path = "-"
	case im.forImage && !strings.HasPrefix(path, "/dev/"):
		im.note(d, "in a container, the log goes to standard output; to keep %s, mount a writable directory and set access_log.path",
			convert.Quote(path))
		path = "-"
	case !filepath.IsAbs(path):
		path = im.File(path)
		im.note(d, "nginx resolves %s relative to its prefix directory; mqedge writes to %s", convert.Quote(d.args[0]), convert.Quote(path))
	}
	im.Config.AccessLog.Path = path
	name := "combined"
	if len(d.args) > 1 && !strings.Contains(d.args[1], "=") {
		name = d.args[1]
	}
	for _, option := range d.args[1:] {
		switch key, _, _ := strings.Cut(option, "="); key {
		case "buffer", "flush", "gzip":
			im.Detail(d.place(), "%s is skipped, because mqedge does its own buffering and does not compress the log", convert.Quote(option))
		case "if":
			im.note(d, "%s is skipped, because mqedge has no conditional logging and logs every connection", convert.Quote(option))
		}
	}
	im.Config.AccessLog.Format = im.logFormat(d, name, streams)
	return true
}

var (
	logVariable = regexp.MustCompile(`\$(\{[^}]*\}?|\w*)`)
	lineBreaks  = regexp.MustCompile(`\s*[\r\n]\s*`)
)

// translateLogVariable returns mqedge's name for a variable of nginx. With set_real_ip_from, nginx's $remote_addr and $remote_port describe
// the client behind a load balancer, whereas mqedge's always describe the peer.
func (im *importer) translateLogVariable(d *directive, v string) string {
	name := variable(v)
	part, isRemote := strings.CutPrefix(name, "remote_")
	differsInMqedge := isRemote && (part == "addr" || part == "port") && im.realIPListeners != 0
	switch {
	case name == "mqtt_preread_clientid":
		return strings.Replace(v, name, "mqtt_client_id", 1)
	case name == "mqtt_preread_username":
		return strings.Replace(v, name, "mqtt_username", 1)
	case name == "ssl_cipher":
		im.note(d, "$ssl_cipher has the IANA name of the cipher suite, while nginx logs OpenSSL's")
	case strings.HasPrefix(name, "ssl_preread_"):
		im.note(d, "the $ssl_preread variables have values only in listeners that pass TLS through and have routes with sni")
	case !differsInMqedge:
	case im.peerIPListeners == 0:
		return strings.Replace(v, "remote_", "proxy_protocol_", 1)
	default:
		im.note(d, "in mqedge, $%s is that of the load balancer, while nginx logs the client behind it: "+
			"add $proxy_protocol_%s to access_log.format to log the client", name, part)
	}
	return v
}

// logFormat returns the template of a log_format. Variables that mqedge does not have become -, which nginx writes for missing values, so
// that the columns stay the same.
func (im *importer) logFormat(log *directive, name string, streams []*directive) string {
	var d *directive
	for _, stream := range streams {
		for _, f := range stream.named("log_format") {
			if len(f.args) > 1 && f.args[0] == name {
				d = f
			}
		}
	}
	if d == nil {
		im.note(log, "the stream block has no log_format %s, so the access log is written as JSON", convert.Quote(name))
		return configs.Default().AccessLog.Format
	}
	parts := d.args[1:]
	escape := ""
	if value, ok := strings.CutPrefix(parts[0], "escape="); ok {
		parts = parts[1:]
		switch value {
		case "json", "default":
			escape = "escape=" + value + " "
		default:
			im.Detail(d.place(), "%s is skipped, because mqedge always escapes characters with which a client could forge log lines",
				convert.Quote("escape="+value))
		}
	}
	text := lineBreaks.ReplaceAllString(strings.TrimSpace(strings.Join(parts, "")), " ")
	if strings.ContainsFunc(text, convert.Control) {
		im.Detail(d.place(), "control characters, such as tabs, and invalid UTF-8 become spaces")
		text = strings.Map(func(c rune) rune {
			if convert.Control(c) {
				return ' '
			}
			return c
		}, text)
	}
	known, anyKnown, unknown := configs.AccessLogVariables(), false, []string{}
	text = logVariable.ReplaceAllStringFunc(text, func(v string) string {
		v = im.translateLogVariable(d, strings.ToLower(v))
		if slices.Contains(known, variable(v)) {
			anyKnown = true
			return v
		}
		if !slices.Contains(unknown, v) {
			unknown = append(unknown, v)
		}
		return "-"
	})
	if len(unknown) > 0 {
		im.note(d, "mqedge does not support %s, and logs a - instead", convert.Quote(strings.Join(unknown, " ")))
	}
	if !anyKnown {
		im.note(d, "mqedge supports none of these variables, so the access log is written as JSON")
		return configs.Default().AccessLog.Format
	}
	return escape + strings.TrimSpace(text)
}
