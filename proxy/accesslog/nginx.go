package accesslog

import (
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// templateVariables are variables of nginx's stream modules that only templates can use. JSON lines do not have them.
var templateVariables = [...]variable{
	{name: "connection", text: func(dst []byte, r *Record) []byte { return strconv.AppendUint(dst, r.ID, 10) }},
	{name: "hostname", text: func(dst []byte, _ *Record) []byte { return append(dst, hostname()...) }},
	{name: "pid", text: func(dst []byte, _ *Record) []byte { return append(dst, pid()...) }},
	{name: "msec", text: func(dst []byte, r *Record) []byte { return appendSeconds(dst, time.Duration(r.Time.UnixNano())) }},
	detail("server_addr", NeedLocal, func(dst []byte, r *Record) []byte { return appendAddr(dst, r.Details.Local.Addr()) }),
	detail("server_port", NeedLocal, func(dst []byte, r *Record) []byte { return appendPort(dst, r.Details.Local) }),
	{name: "realip_remote_addr", text: func(dst []byte, r *Record) []byte { return appendAddr(dst, r.RemoteAddr.Addr()) }},
	{name: "realip_remote_port", text: appendRemotePort},
	{name: "proxy_protocol_port", text: func(dst []byte, r *Record) []byte {
		return appendPort(dst, netip.AddrPortFrom(r.ProxyProtocolAddr, r.ProxyProtocolPort))
	}},
	detail("proxy_protocol_server_addr", NeedProxyHeader, func(dst []byte, r *Record) []byte { return appendAddr(dst, r.Details.Destination.Addr()) }),
	detail("proxy_protocol_server_port", NeedProxyHeader, func(dst []byte, r *Record) []byte { return appendPort(dst, r.Details.Destination) }),

	{name: "ssl_alpn_protocol", text: func(dst []byte, r *Record) []byte { return append(dst, r.ALPN...) }},
	detail("ssl_session_reused", NeedHandshake, appendReused),
	detailText("ssl_curve", NeedHandshake, func(d *Details) string { return d.Curve }),
	{name: "ssl_client_verify", needs: NeedHandshake, text: appendVerify},
	detailText("ssl_client_s_dn", NeedCertificate, func(d *Details) string { return d.Subject }),
	detailText("ssl_client_i_dn", NeedCertificate, func(d *Details) string { return d.Issuer }),
	detailText("ssl_client_serial", NeedCertificate, func(d *Details) string { return d.Serial }),
	detailText("ssl_client_fingerprint", NeedCertificate, func(d *Details) string { return d.Fingerprint }),
	detail("ssl_client_v_start", NeedCertificate, func(dst []byte, r *Record) []byte { return appendDate(dst, r.Details.NotBefore) }),
	detail("ssl_client_v_end", NeedCertificate, func(dst []byte, r *Record) []byte { return appendDate(dst, r.Details.NotAfter) }),
	detail("ssl_client_v_remain", NeedCertificate, appendDaysLeft),

	detailText("ssl_preread_server_name", NeedClientHello, func(d *Details) string { return d.HelloServerName }),
	detailText("ssl_preread_protocol", NeedClientHello, func(d *Details) string { return d.HelloVersion }),
	detailText("ssl_preread_alpn_protocols", NeedClientHello, func(d *Details) string { return d.HelloALPN }),

	upstreamTime("upstream_first_byte_time", func(*Attempt) time.Duration { return noDuration }, func(r *Record) time.Duration { return r.Details.FirstByteTime }),
	upstreamTime("upstream_session_time", func(a *Attempt) time.Duration { return a.Lasted }, func(r *Record) time.Duration {
		return max(r.SessionTime-r.Details.UpstreamAfter, 1) // The time since the attempt began, but never noDuration.
	}),
}

var (
	pid      = sync.OnceValue(func() string { return strconv.Itoa(os.Getpid()) })
	hostname = sync.OnceValue(func() string {
		name, _ := os.Hostname() // Without one, the variable has no value.
		return strings.ToLower(name)
	})
)

// detail returns a variable that reads [Record].Details, and has no value if Details is nil.
func detail(name string, needs Need, text appender) variable {
	return variable{name: name, needs: needs, text: func(dst []byte, r *Record) []byte {
		if r.Details == nil {
			return dst
		}
		return text(dst, r)
	}}
}

func detailText(name string, needs Need, field func(*Details) string) variable {
	return detail(name, needs, func(dst []byte, r *Record) []byte { return append(dst, field(r.Details)...) })
}

// noDuration is printed as "-", as for the endpoints after a live move.
const noDuration = 0

// upstreamTime returns a variable with one duration for each endpoint that was tried: servedTime for the first endpoint that served the
// client, and otherTime for the others.
func upstreamTime(name string, otherTime func(*Attempt) time.Duration, servedTime func(*Record) time.Duration) variable {
	return detail(name, NeedUpstreamTimes, func(dst []byte, r *Record) []byte {
		if timesUnknown := r.Details.UpstreamAfter == 0; timesUnknown {
			return dst
		}
		firstServed := slices.IndexFunc(r.Attempts, func(a Attempt) bool { return !a.Failed })
		return appendAttempts(dst, r, func(dst []byte, a *Attempt) []byte {
			d := otherTime(a)
			if firstServed >= 0 && a == &r.Attempts[firstServed] {
				d = servedTime(r)
			}
			if d == noDuration {
				return append(dst, '-')
			}
			return appendSeconds(dst, d)
		})
	})
}

// appendReused prints "r" for a resumed TLS session and "." for a new one, as nginx does.
func appendReused(dst []byte, r *Record) []byte {
	switch {
	case r.TLSProtocol == "":
		return dst
	case r.Details.Resumed:
		return append(dst, 'r')
	}
	return append(dst, '.')
}

func appendVerify(dst []byte, r *Record) []byte {
	switch {
	case r.Details != nil && r.Details.Rejected != "":
		return append(append(dst, "FAILED:"...), r.Details.Rejected...)
	case r.ClientVerified:
		return append(dst, "SUCCESS"...)
	case r.TLSProtocol != "":
		return append(dst, "NONE"...)
	}
	return dst
}

// appendDate prints a date of a certificate as OpenSSL does.
func appendDate(dst []byte, t time.Time) []byte {
	if t.IsZero() {
		return dst
	}
	return t.UTC().AppendFormat(dst, "Jan _2 15:04:05 2006 GMT")
}

func appendDaysLeft(dst []byte, r *Record) []byte {
	if r.Details.NotAfter.IsZero() {
		return dst
	}
	const day = 24 * 60 * 60 // A Duration cannot reach the year 9999, which device certificates often have.
	return strconv.AppendInt(dst, max(r.Details.NotAfter.Unix()-r.Time.Unix(), 0)/day, 10)
}
