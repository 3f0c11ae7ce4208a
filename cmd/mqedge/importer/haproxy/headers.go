package haproxy

import (
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// headerRule translates set-header, add-header and del-header. The import does not translate their conditions, so a header that HAProxy
// sets for only some requests is removed.
func (r *ruleReader) headerRule(earlier ruleList, l *line, args []string, c condition) {
	im, name := r.importer, wordAt(args, 0)
	applies := c.boundsByAddress() // The client addresses for which the condition is definitely or possibly true.
	if neverApplies := applies.possibly.Empty(); neverApplies {
		return
	}
	trueForEveryone := applies.definitely.Not().Empty()
	always := trueForEveryone && !slices.ContainsFunc(c.tests(), func(t aclTest) bool { return t.connLimit > 0 })
	removes := l.arg(1) == "del-header"
	value, translated := headerValue(wordAt(args, 1))
	switch {
	case removes && len(args) > 1 && !slices.Equal(args[1:], []string{"-m", "str"}):
		im.noteLooser(l, "mqedge can remove headers only by their full name, so clients can still send these headers to the endpoints")
	case removes:
		if r.setHeader(l, name, "") && !always {
			im.noteStricter(l, "mqedge removes %s from all requests, whatever the condition", convert.Quote(name))
		}
	case strings.EqualFold(name, "Connection") || strings.EqualFold(name, "Upgrade"):
		im.Detail(l.place(), "skipped, because mqedge sets the %s header itself", name)
	case !translated:
		r.setHeader(l, name, "")
		im.noteLooser(l, "mqedge has no variable for %s, so endpoints do not get the header %s, which they may use for access control",
			convert.Quote(wordAt(args, 1)), convert.Quote(name))
	case always && r.sentAnyway(name, value):
	case !always || slices.ContainsFunc(earlier, func(b rule) bool { return b.accept }): // An earlier allow skips this rule.
		r.setHeader(l, name, "")
		im.noteLooser(l, "HAProxy sets %s only for some requests, but mqedge removes it from all of them, and endpoints may use it for "+
			"access control", convert.Quote(name))
	default:
		r.setHeader(l, name, value)
	}
}

// setHeader records a request header, and reports whether mqedge can set it. An empty value removes the header.
func (r *ruleReader) setHeader(l *line, name, value string) bool {
	im := r.importer
	if r.listener.Protocol == "tcp" || r.listener.Protocol == "mqtt" {
		im.noteLooser(l, "a listener with protocol %s does not change requests, so endpoints get the header %s from clients",
			r.listener.Protocol, convert.Quote(name))
		return false
	}
	if err := configs.CheckRequestHeader(name, value); err != nil {
		im.noteLooser(l, "mqedge cannot change the header %s, so endpoints get it from clients", convert.Quote(name))
		return false
	}
	maps.DeleteFunc(r.headers, func(other, _ string) bool { return strings.EqualFold(other, name) })
	r.headers[name] = value
	if strings.EqualFold(name, "Host") {
		r.hostChanged = true
	}
	return true
}

// sentAnyway reports whether mqedge sends a header with this value without being told to.
func (r *ruleReader) sentAnyway(name, value string) bool {
	for other := range r.headers {
		if strings.EqualFold(other, name) { // An earlier rule has changed it.
			return false
		}
	}
	scheme := "http"
	if r.listener.TLS != nil {
		scheme = "https"
	}
	switch strings.ToLower(name) {
	case "x-forwarded-for":
		return value == "$remote_addr" && readsRequests(r.listener)
	case "x-forwarded-proto":
		return (value == scheme || value == "$scheme") && r.listener.Protocol == "http"
	}
	return false
}

// passesExtensions reports whether some requests leave the section with Sec-WebSocket-Extensions, which offers compression.
func (s *section) passesExtensions() bool {
	for _, l := range s.allLines("http-request") {
		if l.arg(1) == "allow" { // These requests skip the later rules.
			return true
		}
		_, condition := cutCondition(l.words)
		removesHeader := l.arg(1) == "del-header" && strings.EqualFold(l.arg(2), convert.ExtensionsHeader)
		if s.http() && removesHeader && len(condition) == 0 {
			return false
		}
	}
	return true
}

// headerValue translates a value in HAProxy's log format.
func headerValue(format string) (value string, ok bool) {
	value = strings.NewReplacer(
		"%[src]", "$remote_addr", "%ci", "$remote_addr", "%[src_port]", "$remote_port", "%cp", "$remote_port",
		"%[dst]", "$server_addr", "%fi", "$server_addr", "%[dst_port]", "$server_port", "%fp", "$server_port",
		"%[ssl_fc,iif(https,http)]", "$scheme", "%[ssl_fc_sni]", "$ssl_server_name", "%[ssl_fc_protocol]", "$ssl_protocol", "%sslv", "$ssl_protocol",
		"%[ssl_fc_cipher]", "$ssl_cipher", "%sslc", "$ssl_cipher", "%[ssl_c_s_dn(cn)]", "$ssl_client_s_dn_cn", "%[ssl_c_s_dn(CN)]", "$ssl_client_s_dn_cn",
		"%[hdr(host)]", "$http_host", "%[hdr(Host)]", "$http_host", "%[req.hdr(host)]", "$http_host", "%[req.hdr(Host)]", "$http_host", "%[pathq]", "$request_uri",
	).Replace(format)
	return value, !strings.Contains(format, "$") && !strings.Contains(value, "%") && configs.CheckRequestHeader("X-Any", value) == nil
}

// importForwardFor translates the header that option forwardfor adds, if mqedge does not send it anyway.
func (r *ruleReader) importForwardFor(s *section) {
	if !s.http() || !s.hasOption("forwardfor") {
		return
	}
	l, name := s.last("option", "forwardfor"), "X-Forwarded-For"
	if i := slices.Index(l.words, "header"); i >= 0 {
		name = l.arg(i + 1)
	}
	switch {
	case !strings.EqualFold(name, "X-Forwarded-For") || r.listener.Protocol == "tcp":
		r.setHeader(l, name, "$remote_addr")
	case r.listener.Protocol == "grpc": // mqedge adds the header to calls only if it is told to.
		r.setHeader(l, name, "$proxy_add_x_forwarded_for")
	}
}
