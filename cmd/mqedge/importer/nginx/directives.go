package nginx

import (
	"strings"
	"sync"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// effect says what happens to the clients of a server when the import meets a directive that applies to that server. The effect decides
// which kind of note the operator gets.
type effect int

const (
	// looser is for a directive that may refuse clients and that mqedge lacks, such as auth_basic. Without the directive, mqedge could
	// admit more clients than nginx, so the server is left out. A directive that is not in the table has this effect too.
	looser effect = iota
	// stricter is for a directive without which some clients or requests are no longer served, such as fastcgi_pass.
	stricter
	// featureLost is for a directive without which the same clients are served, but clients or endpoints can notice a difference. An
	// example is proxy_upload_rate.
	featureLost
	// harmless is for a directive without which the same clients and requests are served, such as worker_shutdown_timeout.
	harmless
	// automatic is for a harmless directive that leaves the operator nothing to set, such as worker_processes. Only --verbose prints
	// its note.
	automatic
	// translated is for a directive that the importer reads wherever it applies, such as proxy_pass. The code that reads the directive
	// reports any value that it cannot translate.
	translated
)

func (e effect) isHarmlessOrAutomatic() bool { return e == harmless || e == automatic }

// section is a bit set of the main parts of an nginx configuration. A directive can have different effects in different sections:
// proxy_buffer_size is translated in stream {}, but is harmless in http {}. syntax.go checks the exact place within a section, such as
// server or location.
type section int

const (
	inMain section = 1 << iota // The top level of the file, and the events block.
	inStream
	inHTTP
	inUpstream

	inServers = inStream | inHTTP
)

// row is a row of the table in [directives]. It lists directives that share an effect and a note.
type row struct {
	effect effect
	in     section // The sections in which the row applies.
	names  string  // The names of the directives, separated by white space.
	note   string  // The text of the note, or "" for no note. If the effect is looser, the text names the risk.
}

// directives returns the table of all directives that the importer knows. If any other directive applies to a server, that server is left
// out, because the unknown directive may be what protects it.
func directives() []row {
	const (
		oneProcess = "mqedge is a single process that uses all cores: nothing to set"
		openFiles  = "the service manager sets the limit of open files, which limits the number of connections: " +
			"see LimitNOFILE or ulimit -n"
		ownChecks = "skipped: configure health.active instead, whose checks understand MQTT and EMQX"
		noScripts = "skipped, because mqedge runs no scripts; with protocol mqtt it reads the client id and the user name from CONNECT " +
			"itself, for hash_key and the access log"
	)
	return []row{
		{translated, inMain | inServers | inUpstream, "include", ""},
		{translated, inMain, "stream http", ""},
		{translated, inServers, `server upstream listen server_name map geo split_clients access_log log_format allow deny limit_conn limit_conn_zone
			limit_conn_dry_run set_real_ip_from proxy_pass proxy_bind proxy_connect_timeout proxy_next_upstream proxy_next_upstream_tries
			proxy_next_upstream_timeout proxy_socket_keepalive proxy_ssl_certificate proxy_ssl_certificate_key proxy_ssl_crl proxy_ssl_name
			proxy_ssl_server_name proxy_ssl_trusted_certificate proxy_ssl_verify ssl ssl_certificate ssl_certificate_key ssl_ciphers
			ssl_client_certificate ssl_conf_command ssl_crl ssl_protocols ssl_trusted_certificate ssl_verify_client ssl_verify_depth
			ssl_dhparam ssl_ecdh_curve ssl_session_tickets ssl_buffer_size proxy_ssl_verify_depth`, ""},
		{translated, inStream, `mqtt mqtt_preread proxy_protocol proxy_protocol_timeout proxy_protocol_version proxy_ssl proxy_timeout ssl_alpn
			ssl_handshake_timeout ssl_preread`, ""},
		{translated, inHTTP, `location internal client_header_timeout real_ip_header real_ip_recursive proxy_read_timeout proxy_set_header
			ssl_reject_handshake grpc_pass grpc_bind grpc_connect_timeout grpc_next_upstream grpc_next_upstream_timeout grpc_next_upstream_tries
			grpc_read_timeout grpc_set_header grpc_socket_keepalive grpc_ssl_certificate grpc_ssl_certificate_key grpc_ssl_crl grpc_ssl_name
			grpc_ssl_server_name grpc_ssl_trusted_certificate grpc_ssl_verify grpc_ssl_verify_depth proxy_pass_request_body
			proxy_pass_request_headers`, ""},
		{translated, inUpstream, "server hash ip_hash least_conn least_time random sticky resolver", ""},

		// Settings of the nginx process.
		{automatic, inMain, "daemon user pid lock_file working_directory env worker_priority", "the service manager, such as systemd, sets this: nothing to set"},
		{automatic, inMain, "worker_processes worker_cpu_affinity master_process thread_pool timer_resolution pcre_jit", oneProcess},
		{harmless, inMain, "worker_rlimit_nofile", openFiles},
		{automatic, inMain, "events", "nothing to set; " + openFiles},
		{harmless, inMain, "worker_shutdown_timeout", "the equivalent is drain.deadline, which is 60s by default"},
		{automatic, inMain, "load_module", "mqedge has no modules: nothing to load"},
		{harmless, inMain, "ssl_engine", "skipped, because mqedge does not support OpenSSL engines"},
		{automatic, inMain, "mgmt", "skipped, because it only applies to NGINX Plus"},
		{stricter, inMain, "mail", "left out, because mqedge does not proxy mail: keep nginx for it"},
		{harmless, inMain, `worker_connections worker_aio_requests worker_rlimit_core worker_rlimit_sigpending use multi_accept accept_mutex
			accept_mutex_delay epoll_events debug_connection debug_points quic_bpf ssl_object_cache_inheritable google_perftools_profiles`, ""},
		{harmless, inMain | inServers, "error_log", "mqedge logs to stderr; log.level sets the level, which is info by default"},

		// TLS.
		{automatic, inServers, "ssl_prefer_server_ciphers", "mqedge chooses among the allowed cipher suites " +
			"itself, and in TLS 1.2 follows the order of tls.curves, if that is set: nothing to set"},
		{automatic, inServers, "ssl_session_cache ssl_session_timeout", "mqedge resumes TLS sessions only with tickets, whose keys rotate " +
			"automatically: nothing to set"},
		{harmless, inServers, "ssl_session_ticket_key", "mqedge cannot use nginx's key files, so ticket keys are kept in memory; set " +
			"tls.ticket_keys_file to keep them across restarts and share them between edges"},
		{harmless, inServers, "ssl_password_file proxy_ssl_password_file grpc_ssl_password_file", "mqedge cannot read encrypted keys: decrypt the file with openssl pkey, and restrict its permissions"},
		{featureLost, inServers, "ssl_stapling", "skipped, because mqedge does not support OCSP stapling"},
		{harmless, inServers, "ssl_stapling_file ssl_stapling_responder ssl_stapling_verify", ""},
		{harmless, inServers, `proxy_ssl_session_reuse proxy_ssl_protocols proxy_ssl_ciphers proxy_ssl_conf_command grpc_ssl_session_reuse
			grpc_ssl_protocols grpc_ssl_ciphers grpc_ssl_conf_command`, "skipped, because mqedge uses its own " +
			"secure TLS defaults for connections to endpoints"},
		{harmless, inServers, `ssl_early_data ssl_ocsp_cache ssl_ocsp_responder ssl_certificate_cache ssl_certificate_compression ssl_key_log
			proxy_ssl_certificate_cache proxy_ssl_key_log grpc_ssl_certificate_cache grpc_ssl_key_log ssl_dyn_rec_enable`, ""},
		{looser, inServers, "ssl_ocsp", "mqedge does not query OCSP responders, so revoked certificates are accepted unless they are in " +
			"tls.client_crl_file"},
		{looser, inStream, "ssl_reject_handshake", "mqedge completes the handshakes that nginx rejects"},

		// Connections and upstreams.
		{translated, inStream, "proxy_buffer_size", ""},
		{automatic, inStream, "proxy_downstream_buffer proxy_upstream_buffer preread_buffer_size", "mqedge sizes its " +
			"buffers automatically: nothing to set"},
		{harmless, inStream, "preread_timeout", "the equivalent is mqtt.connect_timeout, the time for the whole CONNECT packet, which is " +
			"60s by default"},
		{featureLost, inServers, "proxy_upload_rate", convert.NoUploadLimit},
		{featureLost, inServers, "proxy_download_rate proxy_limit_rate limit_rate", convert.NoDownloadLimit},
		{harmless, inServers, "limit_rate_after", ""},
		{automatic, inStream, "proxy_half_close", "mqedge always forwards a half-close with protocol tcp, and MQTT does not use " +
			"half-closes: nothing to set"},
		{automatic, inStream, "proxy_requests proxy_responses", "skipped, because it only applies to UDP"},
		{featureLost, inStream, "proxy_session_drop", "clients stay connected when their endpoint goes down: " +
			"to disconnect them, set health.on_down: close and configure health.active"},
		{automatic, inServers, "limit_conn_log_level", "refused connections are counted in the metrics and written to the access log: " +
			"nothing to set"},
		{harmless, inServers, "resolver", "it is only imported for upstream servers with the resolve parameter and for names in variables; " +
			"other names use the system's resolver, unless the upstream has dns.resolver"},
		{featureLost, inServers | inUpstream, "health_check check", ownChecks},
		{harmless, inServers | inUpstream, `health_check_timeout match check_http_send check_http_expect_alive check_keepalive_requests
			check_shm_size`, ownChecks},
		{automatic, inServers, "status_zone", "counters of listeners and upstreams are at /metrics: nothing to set"},
		{automatic, inUpstream, "keepalive keepalive_requests keepalive_time keepalive_timeout", "mqedge reuses connections to endpoints " +
			"automatically: nothing to set"},
		{featureLost, inUpstream, "fair queue", "skipped, because mqedge has no equivalent"},
		{stricter, inUpstream, "state ntlm", "skipped, because mqedge has no equivalent"},
		{harmless, inServers | inUpstream, "zone resolver_timeout", ""},
		{harmless, inServers, `tcp_nodelay mqtt_buffers mqtt_rewrite_buffer_size open_log_file_cache map_hash_bucket_size map_hash_max_size
			variables_hash_bucket_size variables_hash_max_size server_names_hash_bucket_size server_names_hash_max_size zone_sync_server`, ""},

		// Defining a variable is harmless. The variable matters only where another directive uses it, as in "if ($blocked)", and the audit
		// checks that other directive.
		{harmless, inServers, "set geoip_country geoip_city geoip_org geoip_proxy geoip_proxy_recursive geoip2 geoip2_proxy geoip2_proxy_recursive keyval keyval_zone", ""},
		{harmless, inServers, "js_import js_include js_path js_set js_var js_shared_dict_zone js_periodic js_engine js_preload_object", noScripts},
		{harmless, inServers, "lua_package_path lua_package_cpath lua_shared_dict lua_code_cache log_by_lua_block log_by_lua_file", ""},

		// HTTP: tuning, compression, files and logs. This row also has settings that do nothing by themselves. For example, limit_req_zone
		// matters only together with limit_req, which has its own row below.
		{harmless, inHTTP, `absolute_redirect aio aio_write autoindex autoindex_exact_size autoindex_format autoindex_localtime break charset charset_map
			charset_types chunked_transfer_encoding client_body_buffer_size client_body_in_file_only client_body_in_single_buffer client_body_temp_path
			client_body_timeout client_header_buffer_size connection_pool_size default_type directio directio_alignment disable_symlinks
			early_hints etag if_modified_since ignore_invalid_headers index keepalive_disable keepalive_min_timeout keepalive_requests keepalive_time
			keepalive_timeout large_client_header_buffers lingering_close lingering_time lingering_timeout log_not_found log_subrequest max_ranges
			merge_slashes msie_padding msie_refresh open_file_cache open_file_cache_errors open_file_cache_min_uses open_file_cache_valid output_buffers
			override_charset port_in_redirect postpone_output read_ahead recursive_error_pages request_pool_size reset_timedout_connection rewrite_log root
			send_lowat send_timeout sendfile sendfile_max_chunk server_name_in_redirect server_tokens source_charset subrequest_output_buffer_size tcp_nopush
			types types_hash_bucket_size types_hash_max_size underscores_in_headers uninitialized_variable_warn

			http2 http2_body_preread_size http2_chunk_size http2_idle_timeout http2_max_concurrent_pushes http2_max_concurrent_streams http2_max_field_size
			http2_max_header_size http2_max_requests http2_push http2_push_preload http2_recv_buffer_size http2_recv_timeout http3 http3_hq
			http3_max_concurrent_streams http3_stream_buffer_size quic_active_connection_id_limit quic_gso quic_host_key quic_retry

			gzip gzip_buffers gzip_comp_level gzip_disable gzip_http_version gzip_min_length gzip_proxied gzip_static gzip_types gzip_vary gunzip gunzip_buffers
			brotli brotli_buffers brotli_comp_level brotli_min_length brotli_static brotli_types brotli_window zstd zstd_comp_level zstd_min_length
			zstd_static zstd_types

			proxy_buffer_size proxy_buffering proxy_buffers proxy_busy_buffers_size proxy_cache proxy_cache_background_update proxy_cache_bypass
			proxy_cache_convert_head proxy_cache_key proxy_cache_lock proxy_cache_lock_age proxy_cache_lock_timeout proxy_cache_max_range_offset
			proxy_cache_methods proxy_cache_min_uses proxy_cache_path proxy_cache_revalidate proxy_cache_use_stale proxy_cache_valid proxy_force_ranges
			proxy_headers_hash_bucket_size proxy_headers_hash_max_size proxy_http_version proxy_ignore_client_abort proxy_ignore_headers
			proxy_intercept_errors proxy_max_temp_file_size proxy_no_cache proxy_pass_header proxy_pass_trailers proxy_redirect proxy_request_buffering
			proxy_send_lowat proxy_send_timeout proxy_store proxy_store_access proxy_temp_file_write_size proxy_temp_path
			grpc_buffer_size grpc_ignore_headers grpc_intercept_errors grpc_pass_header grpc_send_timeout

			fastcgi_buffer_size fastcgi_buffering fastcgi_buffers fastcgi_busy_buffers_size fastcgi_cache fastcgi_cache_bypass fastcgi_cache_key
			fastcgi_cache_lock fastcgi_cache_path fastcgi_cache_use_stale fastcgi_cache_valid fastcgi_connect_timeout fastcgi_hide_header
			fastcgi_ignore_headers fastcgi_index fastcgi_intercept_errors fastcgi_keep_conn fastcgi_no_cache fastcgi_param fastcgi_read_timeout
			fastcgi_send_timeout fastcgi_split_path_info fastcgi_temp_file_write_size fastcgi_temp_path scgi_param scgi_temp_path uwsgi_buffer_size
			uwsgi_buffers uwsgi_cache_path uwsgi_connect_timeout uwsgi_param uwsgi_read_timeout uwsgi_send_timeout uwsgi_temp_path

			auth_basic_user_file auth_delay auth_jwt_key_file auth_request_set limit_conn_status limit_req_dry_run limit_req_log_level limit_req_status
			limit_req_zone modsecurity_rules modsecurity_rules_file referer_hash_bucket_size referer_hash_max_size valid_referers ancient_browser
			ancient_browser_value modern_browser modern_browser_value secure_link secure_link_md5 sub_filter_last_modified sub_filter_once sub_filter_types
			mirror_request_body ssi_last_modified ssi_silent_errors ssi_types addition_types

			otel_exporter otel_service_name otel_span_attr otel_span_name otel_trace otel_trace_context vhost_traffic_status vhost_traffic_status_zone
			vhost_traffic_status_filter_by_host vhost_traffic_status_filter_by_set_key`, ""},
		{featureLost, inHTTP, "add_header add_trailer expires more_set_headers userid proxy_cookie_flags", "mqedge adds no headers to " +
			"responses, so clients get this header only if the endpoint sends it"},
		{featureLost, inHTTP, "proxy_hide_header grpc_hide_header more_clear_headers", "mqedge does not hide response headers, so clients " +
			"get this header if the endpoint sends it"},
		{featureLost, inHTTP, "client_max_body_size", "mqedge does not limit the size of a request body: set that limit in the endpoints"},
		{harmless, inHTTP, "error_page", "skipped, because mqedge responds to failures with its own short text or gRPC status"},
		{featureLost, inHTTP, "mirror", "skipped, because mqedge does not mirror requests"},
		{stricter, inHTTP, "satisfy", "allow and deny always apply in mqedge"},
		{stricter, inHTTP, "sub_filter ssi add_before_body add_after_body proxy_cookie_domain proxy_cookie_path", "skipped, because " +
			"mqedge does not modify responses"},
		{stricter, inHTTP, `alias fastcgi_pass scgi_pass uwsgi_pass memcached_pass stub_status api empty_gif flv mp4 dav_methods random_index`,
			"skipped, because mqedge only proxies requests to HTTP endpoints"},

		// Directives that may refuse clients. The importer can translate some forms of if, return and mqtt_set_connect, such as
		// "return 403" in a location. It then sets the directive's field translated, and the audit ignores the row.
		{looser, inHTTP, "auth_basic auth_jwt auth_oidc auth_pam auth_ldap secure_link_secret", "mqedge does not check passwords or " +
			"tokens, so clients without one are served"},
		{looser, inHTTP, "auth_request", "mqedge sends no authorization subrequests, so clients that the authorization server would " +
			"refuse are served"},
		{looser, inHTTP, "if", "mqedge cannot evaluate this condition, so the requests that it refuses or diverts are served"},
		{looser, inHTTP, "limit_except", "mqedge has no rules for methods, so all methods are served"},
		{looser, inHTTP, "rewrite try_files proxy_method proxy_set_body more_set_input_headers more_clear_input_headers",
			"mqedge cannot rewrite requests in this way, so endpoints get them as clients send them"},
		{looser, inHTTP, "limit_req", "mqedge does not limit the request rate, so requests above this rate are served; connect_rate and " +
			"max_connections_per_ip limit connections"},
		{looser, inHTTP, "modsecurity app_protect_enable", "mqedge has no web application firewall, so the requests that it blocks are served"},
		{looser, inServers, "return pass", "nginx answers or diverts these clients, and mqedge would pass them on to the endpoints"},
		{looser, inServers, `js_access js_filter js_preread js_content js_header_filter js_body_filter preread_by_lua_block preread_by_lua_file
			access_by_lua access_by_lua_block access_by_lua_file rewrite_by_lua rewrite_by_lua_block rewrite_by_lua_file content_by_lua
			content_by_lua_block content_by_lua_file`, "mqedge runs no scripts, so clients that this script refuses are served"},
		{looser, inStream, "mqtt_set_connect", "mqedge does not modify CONNECT, so the broker gets the value that the client chooses; " +
			"tls.identity can pass one field of a verified certificate to the broker instead"},
	}
}

// rowsByName returns the rows of the table for each directive name. A name has several rows if its effect depends on the section.
var rowsByName = sync.OnceValue(func() map[string][]row {
	index := map[string][]row{}
	for _, r := range directives() {
		for name := range strings.FieldsSeq(r.names) {
			index[name] = append(index[name], r)
		}
	}
	return index
})

// effectRow returns the row of the table for a directive in the directive's section. If the table has no such row, known is false,
// and the returned row has the effect looser.
func (d *directive) effectRow() (r row, known bool) {
	for _, r := range rowsByName()[d.name] {
		if r.in&d.section() != 0 {
			return r, true
		}
	}
	return row{effect: looser, note: "the importer does not know this directive in this context, and it may restrict access"}, false
}

// section returns the innermost section around a directive. For example, a line in an upstream block within stream {} is inUpstream.
func (d *directive) section() section {
	for at := d.parent; at != nil; at = at.parent {
		switch at.name {
		case "upstream":
			return inUpstream
		case "stream":
			return inStream
		case "http":
			return inHTTP
		}
	}
	return inMain
}
