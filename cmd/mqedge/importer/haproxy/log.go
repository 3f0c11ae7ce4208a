package haproxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// importLogs imports where connections and messages are logged. HAProxy can have many destinations, mqedge one for each of its two logs.
func (im *importer) importLogs(sections []*section) {
	global := im.global.ownLines("log")
	var ofConnections []*line
	for _, s := range sections {
		if !slices.Contains([]string{"defaults", "frontend", "listen"}, s.kind) {
			continue
		}
		for _, l := range s.ownLines("log") {
			if l.arg(1) == "global" {
				ofConnections = append(ofConnections, global...)
			} else {
				ofConnections = append(ofConnections, l)
			}
		}
		for _, name := range []string{"log-format", "error-log-format", "log-steps"} {
			for _, l := range s.ownLines(name) {
				im.note(l, "skipped, so the access log is written as JSON; access_log.format accepts a template with $variables")
			}
		}
		for _, l := range s.ownLines("log-tag") {
			im.note(l, "skipped, because all listeners share one syslog tag: set access_log.syslog.tag")
		}
	}
	all := slices.Concat(global, ofConnections)
	var messages, connections *line
	if len(all) > 0 {
		messages = all[0]
		im.Config.Log.Syslog = im.syslog(messages)
	}
	if i := slices.IndexFunc(ofConnections, logsConnections); i >= 0 {
		connections = ofConnections[i]
		im.Config.AccessLog.Syslog = im.syslog(connections)
	} else {
		im.Config.AccessLog.Path = ""
		im.Comments["access_log.path"] = "HAProxy does not log connections either; \"-\" is stdout"
	}
	for _, l := range all {
		if l.text() != messages.text() && (connections == nil || l.text() != connections.text()) {
			im.note(l, "skipped, because each of mqedge's two logs has only one destination: see log.syslog and access_log.syslog")
		}
	}
}

// logOptions parses: log TARGET [len N] [format F] [sample S] [profile P] FACILITY [LEVEL].
func logOptions(l *line) map[string]string {
	options, i := map[string]string{}, 2
	for ; slices.Contains([]string{"len", "format", "sample", "profile"}, l.arg(i)); i += 2 {
		options[l.arg(i)] = l.arg(i + 1)
	}
	options["facility"], options["level"] = l.arg(i), l.arg(i+1)
	return options
}

// logsConnections reports whether a destination takes level info, at which HAProxy logs connections.
func logsConnections(l *line) bool {
	return slices.Contains([]string{"", "info", "debug"}, logOptions(l)["level"])
}

// syslog returns the server of a log line, or nil for standard output and what mqedge cannot send to.
func (im *importer) syslog(l *line) *configs.Syslog {
	if slices.Contains([]string{"stdout", "stderr", "fd@1", "fd@2", "/dev/stdout", "/dev/stderr"}, l.arg(1)) {
		return nil
	}
	options := logOptions(l)
	if options["sample"] != "" {
		im.note(l, "sample is skipped, so every line is sent to this server")
	}
	format := "rfc3164"
	if options["format"] == "rfc5424" {
		format = "rfc5424"
	} else if !slices.Contains([]string{"", "local", "rfc3164"}, options["format"]) {
		im.note(l, "format %s is not supported, so rfc3164 is used; syslog.format can also be rfc5424", convert.Quote(options["format"]))
	}
	s := configs.DefaultSyslog()
	s.Address = syslogAddress(l.arg(1))
	s.Facility = strings.NewReplacer("auth2", "authpriv", "cron2", "clock").Replace(options["facility"])
	s.Tag = cmp.Or(im.global.last("log-tag").arg(1), "haproxy")
	s.Format = format
	return im.Syslog(l.place(), s)
}

// syslogAddress returns the target of a log line as mqedge writes it. Unsupported targets, such as ring@NAME, stay unchanged.
func syslogAddress(target string) string {
	family, address, found := strings.Cut(target, "@")
	if !found {
		family, address = "udp", target
	}
	if last := strings.LastIndexByte(address, ':'); strings.Count(address, ":") > 1 && address[0] != '[' {
		address = "[" + address[:last] + "]" + strings.TrimSuffix(address[last:], ":") // IPv6: the port follows the last colon
	}
	switch family = strings.TrimRight(family, "46"); {
	case strings.HasPrefix(address, "/"):
		return address
	case family == "udp" || family == "ipv":
		return "udp://" + address
	case family == "tcp":
		return "tcp://" + address
	}
	return target
}
