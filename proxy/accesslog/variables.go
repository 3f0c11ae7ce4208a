package accesslog

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// appender appends a value of r to dst, unescaped, or nothing if r does not have it.
type appender func(dst []byte, r *Record) []byte

// variable is a $name of a template, or a field of a JSON line.
type variable struct {
	name   string
	text   appender // as nginx prints it
	number appender // prints the value as a JSON number; if it is nil, JSON gets text as a string
	needs  Need     // which Record.Details it prints
}

// mainVariables are the fields of a JSON line, in order. Templates can also use [templateVariables].
var mainVariables = [...]variable{
	{name: "remote_addr", text: func(dst []byte, r *Record) []byte { return appendAddr(dst, r.RemoteAddr.Addr()) }},
	number("remote_port", appendRemotePort),
	{name: "proxy_protocol_addr", text: func(dst []byte, r *Record) []byte { return appendAddr(dst, r.ProxyProtocolAddr) }},
	{name: "forwarded_addr", text: func(dst []byte, r *Record) []byte { return appendAddr(dst, r.ForwardedAddr) }},
	{name: "time_local", text: func(dst []byte, r *Record) []byte { return r.Time.AppendFormat(dst, "02/Jan/2006:15:04:05 -0700") }},
	{name: "time_iso8601", text: func(dst []byte, r *Record) []byte { return r.Time.AppendFormat(dst, "2006-01-02T15:04:05-07:00") }},
	{name: "protocol", text: func(dst []byte, _ *Record) []byte { return append(dst, "TCP"...) }},
	number("status", func(dst []byte, r *Record) []byte { return strconv.AppendInt(dst, int64(r.Status), 10) }),
	number("bytes_sent", func(dst []byte, r *Record) []byte { return strconv.AppendUint(dst, r.BytesSent, 10) }),
	number("bytes_received", func(dst []byte, r *Record) []byte { return strconv.AppendUint(dst, r.BytesReceived, 10) }),
	number("session_time", func(dst []byte, r *Record) []byte { return appendSeconds(dst, r.SessionTime) }),
	{name: "upstream_addr", text: appendUpstreamAddrs},
	{name: "endpoint_name", text: appendEndpointNames},
	perAttempt("upstream_bytes_sent", func(r *Record) uint64 { return r.UpstreamBytesSent }, func(a *Attempt) uint64 { return a.BytesSent }),
	perAttempt("upstream_bytes_received", func(r *Record) uint64 { return r.UpstreamBytesReceived }, func(a *Attempt) uint64 { return a.BytesReceived }),
	{name: "upstream_connect_time", text: appendConnectTimes, number: appendLastConnectTime},
	{name: "listener", text: func(dst []byte, r *Record) []byte { return append(dst, r.Listener...) }},
	{name: "ssl_protocol", text: func(dst []byte, r *Record) []byte { return append(dst, r.TLSProtocol...) }},
	{name: "ssl_cipher", text: func(dst []byte, r *Record) []byte { return append(dst, r.TLSCipher...) }},
	{name: "ssl_server_name", text: func(dst []byte, r *Record) []byte { return append(dst, r.ServerName...) }},
	{name: "ssl_client_s_dn_cn", text: func(dst []byte, r *Record) []byte { return append(dst, r.ClientCN...) }},
	{name: "mqtt_client_id", text: func(dst []byte, r *Record) []byte { return append(dst, r.MQTTClientID...) }},
	{name: "mqtt_username", text: func(dst []byte, r *Record) []byte { return append(dst, r.MQTTUsername...) }},
	{name: "mqtt_version", text: func(dst []byte, r *Record) []byte { return append(dst, r.MQTTVersion...) }},
	number("mqtt_keepalive", appendKeepalive),
	number("connack_code", appendConnackCode),
	{name: "disconnect_by", text: func(dst []byte, r *Record) []byte { return append(dst, r.DisconnectBy...) }},
	number("disconnect_code", appendDisconnectCode),
	{name: "request_method", text: func(dst []byte, r *Record) []byte { return append(dst, r.Method...) }},
	{name: "host", text: func(dst []byte, r *Record) []byte { return append(dst, r.Host...) }},
	{name: "uri", text: func(dst []byte, r *Record) []byte { return append(dst, r.Path...) }},
	{name: "server_protocol", text: func(dst []byte, r *Record) []byte { return append(dst, r.HTTPVersion...) }},
	number("upstream_header_time", appendAnswerTime),
	{name: "reason", text: func(dst []byte, r *Record) []byte { return append(dst, r.Reason...) }},
	{name: "error", text: func(dst []byte, r *Record) []byte { return append(dst, r.Error...) }},
}

// Variables returns the names that templates may use, without the dollar sign.
func Variables() []string {
	var names []string
	for _, v := range allVariables() {
		names = append(names, v.name)
	}
	return names
}

func allVariables() []variable { return slices.Concat(mainVariables[:], templateVariables[:]) }

func number(name string, a appender) variable {
	return variable{name: name, text: a, number: a}
}

// perAttempt returns a variable for a byte count. As in nginx, a template prints one count for each endpoint that was tried. The last
// endpoint's count is the total minus the earlier counts. JSON has only the total.
func perAttempt(name string, total func(*Record) uint64, part func(*Attempt) uint64) variable {
	return variable{
		name: name,
		text: func(dst []byte, r *Record) []byte {
			left := total(r)
			for i := range r.Attempts {
				if i < len(r.Attempts)-1 {
					n := min(part(&r.Attempts[i]), left)
					dst, left = append(strconv.AppendUint(dst, n, 10), ", "...), left-n
					continue
				}
				dst = strconv.AppendUint(dst, left, 10)
			}
			return dst
		},
		number: func(dst []byte, r *Record) []byte {
			if len(r.Attempts) == 0 {
				return dst
			}
			return strconv.AppendUint(dst, total(r), 10)
		},
	}
}

// appendAddr prints an IPv4 client of a dual-stack socket as IPv4, and omits the zone, which only has a meaning on this host.
func appendAddr(dst []byte, a netip.Addr) []byte {
	if !a.IsValid() {
		return dst
	}
	return a.Unmap().WithZone("").AppendTo(dst)
}

func appendRemotePort(dst []byte, r *Record) []byte { return appendPort(dst, r.RemoteAddr) }

func appendPort(dst []byte, a netip.AddrPort) []byte {
	if !a.IsValid() {
		return dst
	}
	return strconv.AppendUint(dst, uint64(a.Port()), 10)
}

// appendAttempts prints one value for each endpoint that was tried, as nginx does.
func appendAttempts(dst []byte, r *Record, appendOne func([]byte, *Attempt) []byte) []byte {
	for i := range r.Attempts {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = appendOne(dst, &r.Attempts[i])
	}
	return dst
}

func appendUpstreamAddrs(dst []byte, r *Record) []byte {
	return appendAttempts(dst, r, func(dst []byte, a *Attempt) []byte { return append(dst, a.Addr...) })
}

// appendEndpointNames prints a name for each address of upstream_addr, or nothing if none has one.
func appendEndpointNames(dst []byte, r *Record) []byte {
	if !slices.ContainsFunc(r.Attempts, func(a Attempt) bool { return a.Name != "" }) {
		return dst
	}
	return appendAttempts(dst, r, func(dst []byte, a *Attempt) []byte { return append(dst, cmp.Or(a.Name, "-")...) })
}

func appendConnectTimes(dst []byte, r *Record) []byte {
	return appendAttempts(dst, r, func(dst []byte, a *Attempt) []byte {
		if a.Failed {
			return append(dst, '-')
		}
		return appendSeconds(dst, a.ConnectTime)
	})
}

// appendLastConnectTime prints only the time of the last endpoint, unless it failed, so that the JSON field is always a single number.
func appendLastConnectTime(dst []byte, r *Record) []byte {
	n := len(r.Attempts)
	if n == 0 || r.Attempts[n-1].Failed {
		return dst
	}
	return appendSeconds(dst, r.Attempts[n-1].ConnectTime)
}

func appendKeepalive(dst []byte, r *Record) []byte {
	if r.MQTTVersion == "" {
		return dst
	}
	return strconv.AppendUint(dst, uint64(r.MQTTKeepalive), 10)
}

func appendConnackCode(dst []byte, r *Record) []byte {
	if noConnack := r.ConnackCode < 0; noConnack {
		return dst
	}
	return strconv.AppendInt(dst, int64(r.ConnackCode), 10)
}

func appendDisconnectCode(dst []byte, r *Record) []byte {
	if r.DisconnectBy == "" {
		return dst
	}
	return strconv.AppendUint(dst, uint64(r.DisconnectCode), 10)
}

func appendAnswerTime(dst []byte, r *Record) []byte {
	if r.AnswerTime == 0 {
		return dst
	}
	return appendSeconds(dst, r.AnswerTime)
}

// appendSeconds prints seconds with three decimals, cut off rather than rounded, as nginx does.
func appendSeconds(dst []byte, d time.Duration) []byte {
	ms := max(d.Milliseconds(), 0)
	dst = strconv.AppendInt(dst, ms/1000, 10)
	ms %= 1000
	return append(dst, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
}
