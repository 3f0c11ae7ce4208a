package configs

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// AccessLogVariables returns the names that a template of access_log.format may use, without the $.
func AccessLogVariables() []string {
	return []string{
		"remote_addr", "remote_port", "proxy_protocol_addr", "forwarded_addr", "time_local", "time_iso8601", "protocol",
		"status", "bytes_sent", "bytes_received", "session_time", "upstream_addr", "upstream_bytes_sent",
		"upstream_bytes_received", "upstream_connect_time", "listener", "ssl_protocol", "ssl_cipher",
		"ssl_server_name", "ssl_client_s_dn_cn", "mqtt_client_id", "mqtt_username", "mqtt_version",
		"mqtt_keepalive", "connack_code", "disconnect_by", "disconnect_code", "request_method", "host", "uri",
		"server_protocol", "upstream_header_time", "reason", "error", "endpoint_name",
		"connection", "hostname", "pid", "msec", "server_addr", "server_port", "realip_remote_addr", "realip_remote_port",
		"proxy_protocol_port", "proxy_protocol_server_addr", "proxy_protocol_server_port", "ssl_alpn_protocol", "ssl_session_reused",
		"ssl_curve", "ssl_client_verify", "ssl_client_s_dn", "ssl_client_i_dn", "ssl_client_serial", "ssl_client_fingerprint",
		"ssl_client_v_start", "ssl_client_v_end", "ssl_client_v_remain", "ssl_preread_server_name", "ssl_preread_protocol",
		"ssl_preread_alpn_protocols", "upstream_first_byte_time", "upstream_session_time",
	}
}

var (
	lineBreak   = regexp.MustCompile(`\s*[\r\n]\s*`)
	logVariable = regexp.MustCompile(`\$(\{[^}]*\}?|[A-Za-z0-9_]*)`)
)

// checkFormat returns a format on one line: line breaks in it become spaces.
func checkFormat(text string) (string, error) {
	text = lineBreak.ReplaceAllString(strings.TrimSpace(text), " ")
	formats := []string{"json", "nginx"}
	if slices.Contains(formats, text) {
		return text, nil
	}
	if strings.ContainsFunc(text, unprintable) {
		return "", errors.New("the template contains a control character: remove it")
	}
	var known []string
	for _, name := range AccessLogVariables() {
		known = append(known, "$"+name)
	}
	variables := logVariable.FindAllStringSubmatch(text, -1)
	if len(variables) == 0 {
		return "", fmt.Errorf("%s is not json, nginx or a template with at least one $variable%s",
			quote(text), didYouMean(text, formats, ": try $remote_addr $status"))
	}
	var wrong []string
	for _, v := range variables {
		name := v[1]
		if inner, braced := strings.CutPrefix(name, "{"); braced {
			var closed bool
			if name, closed = strings.CutSuffix(inner, "}"); !closed {
				return "", fmt.Errorf("%s has no closing }", quote(v[0]))
			}
		}
		switch {
		case name == "":
			wrong = append(wrong, "a $ is not followed by a variable name")
		case !slices.Contains(known, "$"+name):
			wrong = append(wrong, "there is no variable $"+name+
				didYouMean("$"+name, known, ": `mqedge explain access_log.format` lists the variables"))
		}
	}
	if wrong != nil {
		return "", errors.New(strings.Join(wrong, "; "))
	}
	return text, nil
}
