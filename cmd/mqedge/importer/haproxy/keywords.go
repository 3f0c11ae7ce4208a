package haproxy

import (
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// class says what the importer does with a keyword.
type class int

const (
	risky      class = iota // It is left out, which may admit more than HAProxy does. Keywords that are not in the table are of this class.
	harmless                // It is left out, and the same clients are served.
	detailOnly              // It is harmless, and its note is only a detail, because mqedge has nothing to set instead.
	noticeable              // It is left out, and the same clients are served, but they or the endpoints can notice the difference.
	limiting                // It is left out, and fewer clients may be served.
	setting                 // It is translated, and losing it would not admit more clients.
	guard                   // It is translated, and decides who is served or what endpoints get.
)

func (c class) isImported() bool { return c == setting || c == guard }

// keyword is a row of the table.
type keyword struct {
	name  string
	class class
	note  string // It may be empty.
	args  int    // The maximum number of arguments before a condition. A parameter has exactly that many.
}

// many is the number of arguments of a keyword that takes any number.
const many = 1 << 30

// keywordTable has the keywords by scope and name, such as "proxy option tcplog". A name that ends with * matches every name with that
// prefix.
type keywordTable map[string]keyword

// Notes that several rows share.
const (
	byManager = "the service manager, such as systemd, sets this: nothing to set"
	byAdmin   = "mqedge serves metrics, a dashboard and commands such as `mqedge status` and `mqedge drain` at admin.bind, " +
		"127.0.0.1:9901 by default"
	byReadyz   = "skipped: use /readyz at admin.bind, or websocket.health_path"
	noTables   = "skipped, because mqedge has no persistence tables"
	noTuning   = "skipped, because mqedge has no such setting"
	goDefaults = "skipped, because mqedge uses its own secure TLS defaults"
	noQueue    = "skipped, because connections do not queue for an endpoint: if one is at max_connections, another one is used; " +
		"only gRPC calls wait, until their deadline"
	sameHeaders   = "skipped, because mqedge does not modify response headers"
	ownErrorPages = "skipped, because mqedge has its own error pages"
	noMail        = "skipped, because mqedge sends no e-mail: set up alerts on its metrics instead"
	noCheck       = "mqedge has no such check, so it only tests that it can connect: see health.active for the types mqtt, emqx and http"
)

// keywords returns all that the importer knows. The scopes are global, proxy (defaults, frontend, backend and listen) and resolvers for lines,
// and bind, server and crt-list for parameters.
func keywords() keywordTable {
	t := keywordTable{}
	t.addGlobal()
	t.addProxy()
	t.addRules()
	t.addParameters()
	t.add("resolvers", setting, many, "", "nameserver, timeout resolve")
	t.add("resolvers", detailOnly, many, "mqedge retries DNS lookups, and keeps the endpoints if a lookup fails: nothing to set",
		"resolve_retries, resolve_timeout, resolution_pool_size, timeout retry, hold, accepted_payload_size, parse-resolv-conf")
	return t
}

// add adds a row for each name in a list that is separated by commas.
func (t keywordTable) add(scope string, c class, args int, note, names string) {
	for name := range strings.SplitSeq(names, ",") {
		name = strings.TrimSpace(name)
		t[scope+" "+name] = keyword{name, c, note, args}
	}
}

func (t keywordTable) addGlobal() {
	ignore := func(note, names string) { t.add("global", harmless, many, note, names) }
	detail := func(note, names string) { t.add("global", detailOnly, many, note, names) }
	t.add("global", setting, many, "", "log, log-tag, tune.ssl.maxrecord, tune.ssl.hard-maxrecord")
	t.add("global", guard, many, "", `ssl-default-bind-ciphers, ssl-default-bind-ciphersuites, ssl-default-bind-curves, ssl-default-bind-sigalgs,
		ssl-default-bind-client-sigalgs`)
	t.add("global", guard, many, "", "ssl-default-bind-options, ca-base, crt-base")
	t.add("global", guard, many, "variables are replaced by their values in the result; mqedge's own file can use ${VAR} too",
		"setenv, presetenv")
	ignore("", "description, zero-warning, quiet, debug, expose-experimental-directives, expose-deprecated-directives")
	detail(byManager, `chroot, user, group, uid, gid, daemon, pidfile, master-worker, mworker-max-reloads, node, log-send-hostname, setcap, set-dumpable,
		insecure-fork-wanted, insecure-setuid-wanted, unix-bind, strict-limits, harden.*`)
	detail("mqedge is a single process that uses all cores: nothing to set",
		"nbproc, nbthread, cpu-map, cpu-set, cpu-policy, thread-group, thread-groups, numa-cpu-mapping")
	ignore("the service manager sets the limit of open files (LimitNOFILE or ulimit -n); to limit the connections of a listener, set "+
		"max_connections", "maxconn, ulimit-n, maxsock, maxpipes, fd-hard-limit")
	const perListener = " no longer limited, because mqedge's limits apply to each listener: set "
	t.add("global", noticeable, many, "the rate of new connections is"+perListener+"connect_rate", "maxconnrate, maxsessrate")
	t.add("global", noticeable, many, "the rate of TLS handshakes is"+perListener+"tls.full_handshakes or connect_rate", "maxsslrate")
	t.add("global", noticeable, many, "the number of TLS connections is"+perListener+"max_connections", "maxsslconn")
	ignore(byAdmin, "stats, stats-file")
	// Every import with a TLS listener ends with convert.TLSLimits, which says that devices with only DHE cannot connect.
	detail("skipped, because mqedge does not support finite-field Diffie-Hellman (DHE)", "ssl-dh-param-file, tune.ssl.default-dh-param")
	detail("mqedge resumes TLS sessions only with tickets, whose keys rotate automatically: nothing to set",
		"tune.ssl.cachesize, tune.ssl.lifetime")
	detail("mqedge sizes its buffers automatically, and mqtt.max_connect_size limits the CONNECT packet: nothing to set", "tune.bufsize")
	ignore(goDefaults, `ssl-default-server-*,
		ssl-engine, ssl-mode-async, ssl-provider, ssl-provider-path, ssl-propquery, ssl-security-level, ssl-skip-self-issued-ca, ssl-load-extra-files,
		ssl-load-extra-del-ext, issuers-chain-path, ocsp-update.*, key-base`)
	ignore("mqedge always verifies the certificates of endpoints", "ssl-server-verify")
	ignore("skipped, because mqedge runs no scripts; the rules that call them get their own notes",
		"lua-load, lua-load-per-thread, lua-prepend-path")
	ignore("the equivalent is drain.deadline, which is 60s by default", "hard-stop-after")
	ignore("the equivalent is drain.over: set it only if another edge serves the clients while this one stops", "close-spread-time")
	ignore("the equivalent is drain.delay: set it only if another edge serves the clients while this one stops", "grace")
	ignore("skipped, because mqedge does not read HAProxy's state files", "server-state-file, server-state-base")
	detail("mqedge spreads its health checks automatically: nothing to set", "spread-checks, max-spread-checks")
	// These keywords only tune HAProxy's own process, whereas those in the next row can change what clients or endpoints get.
	detail(noTuning, `tune.*, profiling.*, httpclient.*, localpeer, maxcomprate, maxcompcpuusage, maxzlibmem, nopoll, noepoll, nokqueue, noevports,
		nosplice, nogetaddrinfo, noreuseport, no-memory-trimming, no-quic, limited-quic, busy-polling, cluster-secret, anonkey,
		warn-blocked-traffic-after, trace, default-path config, default-path current`)
	ignore(noTuning, `tune.http.*, tune.h2.*, external-check, h1-case-adjust, h1-case-adjust-file, h1-accept-payload-with-any-method,
		h2-workaround-bogus-websocket-clients, pp2-never-send-local, set-var, set-var-fmt, dns-accept-family, http-err-codes, http-fail-codes`)
}

func (t keywordTable) addProxy() {
	ignore := func(note, names string) { t.add("proxy", harmless, many, note, names) }
	detail := func(note, names string) { t.add("proxy", detailOnly, many, note, names) }
	t.add("proxy", setting, 0, "", "enabled, option tcpka, option clitcpka, option srvtcpka, option allbackups, option tcp-check")
	t.add("proxy", setting, 1, "", `maxconn, backlog, retries, timeout client, timeout server, timeout tunnel, timeout connect, timeout check, clitcpka-idle,
		srvtcpka-idle, monitor-uri, log-tag, rate-limit sessions, tcp-request inspect-delay`)
	t.add("proxy", setting, many, "", `bind, server, server-template, balance, source, log, log-format, error-log-format, log-steps, stick-table, stick on,
		stick match, stick store-request, stick store-response, monitor fail, option httpchk, option redispatch, http-check send, http-check connect,
		http-check expect, tcp-check connect, tcp-check send, tcp-check send-binary, tcp-check expect`)
	t.add("proxy", setting, many, "", "hash-type, hash-balance-factor, cookie, dynamic-cookie-key, appsession")
	t.add("proxy", guard, 0, "", "mode tcp, mode http, disabled")
	t.add("proxy", guard, 1, "", "default_backend, use_backend")
	t.add("proxy", guard, many, "", "acl, default-server, option forwardfor, redirect")
	ignore("", `description, no log, option tcp-smart-accept, option tcp-smart-connect, option splice-auto, option splice-request, option splice-response,
		tcp-check comment, http-check comment`)
	detail("mqedge logs every connection when it ends, with the reason: nothing to set", `option tcplog, option httplog, option httpslog, option dontlognull,
		option dontlog-normal, option logasap, option log-health-checks, option log-separate-errors, option contstats, option socket-stats, option http-ignore-probes,
		log-format-sd, capture, declare capture, unique-id-format`)
	ignore(byAdmin, "stats")
	ignore(byReadyz, "monitor-net")
	detail(byManager, "id, guid, bind-process")
	ignore(noMail, "email-alert")
	ignore(noTables, "option persist, force-persist, ignore-persist, persist, hash-preserve-affinity")
	ignore(noQueue, "timeout queue, fullconn")
	detail("a half-closed MQTT connection ends after 5 s, and one with protocol tcp after idle_timeout: nothing to set",
		"timeout client-fin, timeout server-fin")
	ignore("skipped, because mqedge repeats unanswered keepalive probes for as long as tcp.user_timeout says",
		"clitcpka-cnt, clitcpka-intvl, srvtcpka-cnt, srvtcpka-intvl")
	t.add("proxy", noticeable, many, noCheck,
		`option ssl-hello-chk, option smtpchk, option mysql-check, option pgsql-check, option redis-check,
		option ldap-check, option external-check, option spop-check, external-check`)
	ignore(ownErrorPages, "errorfile, errorfiles, errorloc, errorloc302, errorloc303, http-error")
	ignore("skipped, because mqedge neither compresses nor caches",
		"compression, filter compression, filter cache, http-request cache-use, http-response cache-store")
	t.add("proxy", noticeable, many, "skipped, because mqedge removes a client's Forwarded header and sends X-Forwarded-For instead",
		"option forwarded")
	t.add("proxy", noticeable, many, "mqedge does not add this header to requests",
		"option originalto, unique-id-header, http-send-name-header")
	ignore(noTuning, `option abortonclose, option nolinger, option independent-streams, option prefer-last-server, option checkcache, option httpclose, option forceclose,
		option http-server-close, option http-keep-alive, option http-tunnel, option http-pretend-keepalive, option http-no-delay, option http-buffer-request,
		option http-use-htx, option http-use-proxy-header, option idle-close-on-response, option disable-h2-upgrade, option h1-case-adjust-bogus-client,
		option h1-case-adjust-bogus-server, timeout http-request, timeout http-keep-alive, timeout tarpit, timeout client-hs, clitimeout, srvtimeout,
		contimeout, redispatch, grace, http-reuse, max-keep-alive-queue, max-session-srv-conns, retry-on, load-server-state-from-file, server-state-file-name,
		filter trace, tcp-response inspect-delay, http-check disable-on-404, http-check send-state, http-check set-var*,
		http-check unset-var*, tcp-check send-lf, tcp-check send-binary-lf, tcp-check set-var*, tcp-check unset-var*`)
	t.add("proxy", limiting, many, "skipped, because mqedge accepts only valid HTTP",
		`option accept-invalid-http-request, option accept-invalid-http-response,
		option accept-unsafe-violations-in-http-request, option accept-unsafe-violations-in-http-response`)
	t.add("proxy", limiting, many, "skipped: add this address to the upstream's endpoints", "dispatch")
	t.add("proxy", risky, many, convert.NotTransparent, "option transparent")
	t.add("proxy", risky, many, "mqedge cannot choose a server by a rule, so these clients can reach the other servers", "use-server")
	t.add("proxy", risky, many, convert.NoUploadLimit, "filter bwlim-in")
	t.add("proxy", risky, many, convert.NoDownloadLimit, "filter bwlim-out")
	t.add("proxy", risky, many, "mqedge has no filters, so clients that this filter refuses are served", "filter")
}

// addRules adds the actions of rules. Those that only count or set variables are harmless, because a rule that tests the result has its own note.
func (t keywordTable) addRules() {
	for _, rules := range []string{"tcp-request connection", "tcp-request session", "tcp-request content", "tcp-response content", "http-request", "http-response", "http-after-response"} {
		t.add("proxy "+rules, harmless, many, "skipped, because mqedge has no variables, counters or marks",
			`set-var*, unset-var*, sc-inc-gpc*, sc-add-gpc*, sc-set-gpt*,
			capture, set-log-level, set-mark, set-tos, set-fc-mark, set-fc-tos, set-nice, set-priority-class, set-priority-offset, do-log`)
	}
	for _, rules := range []string{"tcp-request connection", "tcp-request session", "tcp-request content", "http-request"} {
		t.add("proxy "+rules, guard, 0, "", "reject")
		t.add("proxy "+rules, guard, 3, "", "silent-drop, track-sc*, set-src")
	}
	t.add("proxy tcp-request", guard, 0, "", "connection accept, session accept, content accept, connection expect-proxy layer4")
	t.add("proxy http-request", guard, 0, "", "allow")
	t.add("proxy http-request", guard, 2, "", "set-header, add-header, replace-path, set-path")
	t.add("proxy http-request", guard, many, "", "deny, tarpit, auth, redirect, return, use-service, del-header")
	t.add("proxy http-request", harmless, many, noTuning, "set-timeout, wait-for-body, wait-for-handshake, disable-l7-retry, early-hint, strict-mode")
	t.add("proxy tcp-response content", harmless, 0, "", "accept")
	for _, rules := range []string{"http-response", "http-after-response"} {
		t.add("proxy "+rules, noticeable, many, sameHeaders, "set-header, add-header, del-header, replace-header, replace-value")
		t.add("proxy "+rules, harmless, many, sameHeaders, "allow, strict-mode, track-sc*")
	}
	t.add("proxy", noticeable, many, sameHeaders, "rspadd, rspdel, rspidel")
}

func (t keywordTable) addParameters() {
	t.add("bind", guard, 0, "", "ssl, accept-proxy, v6only, no-sslv3, no-tlsv10, no-tlsv11, no-tlsv12, no-tlsv13, force-tlsv10, force-tlsv11, force-tlsv12, force-tlsv13")
	t.add("bind", guard, 1, "", "ca-file, crl-file, verify, ssl-min-ver, ssl-max-ver, ciphers, ciphersuites, curves, ecdhe, sigalgs, client-sigalgs")
	t.add("bind", setting, 1, "", "crt, default-crt, crt-list, alpn, maxconn, tcp-ut")
	t.add("bind", setting, 0, "", "tls-tickets, no-tls-tickets, prefer-client-ciphers")
	t.add("bind", setting, 0, "", "transparent")
	t.add("bind", harmless, 0, "", "v4v6, defer-accept, tfo, quic-force-retry, no-ca-names, no-alpn, no-strict-sni")
	t.add("bind", harmless, 1, "", `backlog, name, nice, id, idle-ping, process, thread, shards, user, group, mode, uid, gid, level, proto, severity-output, guid-prefix,
		expose-fd, nbconn, label, ca-sign-pass, quic-cc-algo, quic-socket, ktls`)
	t.add("bind", noticeable, 1, noTuning, "mss")
	t.add("bind", harmless, 1, noTuning, "cc, npn, ocsp-update, ech")
	t.add("bind", harmless, 0, "skipped, because mqedge does not accept TLS early data", "allow-0rtt")
	t.add("bind", harmless, 1, "mqedge cannot use HAProxy's key files; set tls.ticket_keys_file to keep ticket keys across restarts and "+
		"share them between edges", "tls-ticket-keys")
	t.add("bind", limiting, 1, "mqedge has a single CA file: name a new file with the CAs of both in ca-file of this line, and import again",
		"ca-verify-file")
	t.add("bind", limiting, 1, "mqedge does not ignore certificate errors; tls.client_expiry_grace accepts expired certificates for a "+
		"limited time", "crt-ignore-err, ca-ignore-err")
	t.add("bind", limiting, 0, "skipped, because mqedge does not generate certificates", "generate-certificates")
	t.add("bind", limiting, 1, "skipped, because mqedge does not generate certificates", "ca-sign-file")
	t.add("bind", risky, 0, "clients that send no known server name get the first certificate and are served: "+
		"to refuse them, turn the listener's upstream into a last route, and require an sni in every route to an upstream", "strict-sni")
	t.add("bind", risky, 1, "mqedge accepts connections to this address on every interface of its own network namespace",
		"interface, namespace")

	t.add("crt-list", harmless, 0, "", "allow-0rtt, no-ca-names, no-alpn")
	t.add("crt-list", harmless, 1, "", "alpn, npn, ocsp-update")
	t.add("crt-list", risky, 1, "mqedge has this setting only once per listener, and uses the value from the bind line",
		"verify, ca-file, ca-verify-file, crl-file, ssl-min-ver, ssl-max-ver, ciphers, ciphersuites, curves, ecdhe, sigalgs, client-sigalgs")

	t.add("server", guard, 0, "", `disabled, enabled, ssl, no-ssl, send-proxy, send-proxy-v2, send-proxy-v2-ssl, send-proxy-v2-ssl-cn, no-send-proxy, no-send-proxy-v2,
		no-send-proxy-v2-ssl, no-send-proxy-v2-ssl-cn`)
	t.add("server", guard, 1, "", "verify, verifyhost, sni, ca-file, crt, source, usesrc, interface")
	t.add("server", setting, 0, "", "check, no-check, backup, no-backup")
	t.add("server", setting, 1, "", "maxconn, weight, port, rise, fall, error-limit, inter, tcp-ut, observe, resolvers, on-marked-down, proxy-v2-options")
	t.add("server", harmless, 0, "", `check-send-proxy, no-check-send-proxy, check-ssl, no-check-ssl, stick, non-stick, no-tls-tickets, tls-tickets, no-ssl-reuse, ssl-reuse,
		no-verifyhost, no-sslv3, no-tlsv10, no-tlsv11, tfo, no-tfo, allow-0rtt, check-reuse-pool, no-agent-check, strict-maxconn, sni-auto, no-sni-auto`)
	t.add("server", harmless, 1, "", `init-addr, init-state, resolve-opts, cookie, id, alpn, proto, check-proto, check-alpn, check-sni, pool-max-conn, pool-purge-delay,
		pool-low-conn, pool-conn-name, max-reuse, log-proto, guid, ws, hash-key, idle-ping, shard`)
	t.add("server", noticeable, 1, "skipped, because mqedge's slow start limits the connection rate instead of the weight: "+
		"set it in the upstream, such as slow_start: {connects_per_second: 50, for: 30s}", "slowstart")
	t.add("server", harmless, 1, noQueue, "minconn, maxqueue")
	t.add("server", noticeable, 0, "skipped, because mqedge checks each endpoint directly: see health.active", "agent-check")
	t.add("server", harmless, 1, "skipped, because mqedge checks each endpoint directly: see health.active",
		"track, agent-port, agent-inter, agent-addr, agent-send, addr")
	t.add("server", harmless, 1, "skipped, because mqedge uses the same interval, inter, for all checks", "fastinter, downinter")
	t.add("server", harmless, 1, "skipped; health.passive ejects endpoints whose connections fail", "on-error, on-marked-up")
	t.add("server", harmless, 1, "skipped, because mqedge connects to whichever address of a name works", "resolve-prefer, resolve-net")
	t.add("server", harmless, 0, goDefaults, "force-sslv3, force-tlsv10, force-tlsv11, force-tlsv12, force-tlsv13, no-tlsv12, no-tlsv13")
	t.add("server", harmless, 1, goDefaults, "ssl-min-ver, ssl-max-ver, ciphers, ciphersuites, curves, npn, sigalgs, client-sigalgs")
	t.add("server", limiting, 1, "skipped, because send_proxy v2 carries only TLS data, the server name and a verified common name",
		"set-proxy-v2-tlv-fmt*")
	t.add("server", risky, 1, "mqedge does not check revocation lists for endpoints, so it connects to an endpoint even if its "+
		"certificate is revoked", "crl-file")
}

// find returns the row for the longest name that the words begin with, and the number of words in that name.
func (t keywordTable) find(scope string, words []string) (k keyword, length int) {
	const longest = 4
	for n := min(longest, len(words)); n > 0; n-- {
		name := scope + " " + strings.Join(words[:n], " ")
		if k, known := t[name]; known {
			return k, n
		}
		for end := len(name); end > len(name)-len(words[n-1]); end-- {
			if k, known := t[name[:end]+"*"]; known {
				return k, n
			}
		}
	}
	return keyword{note: "the importer does not know this keyword, and it may restrict access", args: many}, 0
}

// parameter is a word after the address of a bind or server line, with its value if it has one.
type parameter struct {
	keyword
	name, value string
	incomplete  bool // The value is missing.
}

func (p parameter) String() string { return convert.Quote(strings.TrimSpace(p.name + " " + p.value)) }

// parameters splits words into parameters. An unknown one is taken to have no value.
func (t keywordTable) parameters(scope string, words []string) []parameter {
	var all []parameter
	for i := 0; i < len(words); i++ {
		p := parameter{name: words[i]}
		if p.keyword, _ = t.find(scope, words[i:i+1]); p.args == 1 {
			i++
			p.value, p.incomplete = wordAt(words, i), i == len(words)
		}
		all = append(all, p)
	}
	return all
}

// peersDetail is the note for a peers section.
const peersDetail = "with balance: hash, all edges pick the same endpoint for a client without sharing a stick table: nothing to set"

// sectionNotes are for other sections that mqedge does not need. A rule that refers to one has its own note.
func sectionNotes() map[string]string {
	return map[string]string{
		"userlist":    "skipped, because mqedge does not check passwords",
		"mailers":     noMail,
		"program":     "skipped, because mqedge starts no programs: use the service manager for that",
		"cache":       "skipped, because mqedge has no cache",
		"ring":        "skipped: write the ring's server as tcp://HOST:PORT in log.syslog.address and access_log.syslog.address",
		"log-forward": "skipped, because mqedge does not forward logs",
		"http-errors": ownErrorPages,
		"fcgi-app":    "skipped, because mqedge does not support FastCGI",
		"crt-store":   "skipped: list these files in tls.certificates, in the order of the bind line, because the first is the default",
		"traces":      "skipped; log.level: debug gives the most detailed log",
		"log-profile": "skipped; access_log.format accepts a template with $variables",
		"acme": "skipped, so nothing renews these certificates: set tls.acme with a CA and a key type that all devices trust, " +
			"and remove the files from tls.certificates only after the new certificate is issued",
	}
}
