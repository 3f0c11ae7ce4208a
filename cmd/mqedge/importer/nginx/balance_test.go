package nginx

import "testing"

func TestAHashIsTranslatedOrNoted(t *testing.T) {
	const split = "stricter than before: clients with the same"
	for method, want := range map[string][]string{
		"hash $mqtt_preread_username;":   {"hash_key: username hash_strict: true", "retry: false", "stricter than before: mqedge has its own hash", "!" + split},
		"hash $remote_addr; least_conn;": {"!hash", "!retry", "!stricter"},
		"hash $remote_addr$remote_port;": {"!balance: hash", split},
		"hash fixed;":                    {"balance: first", "retry: false", "!" + split},
	} {
		wantImport(t, "stream { upstream u { server a:1883; server b:1883; "+method+" } server { listen 1883; mqtt_preread on; proxy_pass u; } }", want...)
	}
	wantImport(t, "stream { upstream u { server a:1; server b:1; hash $ssl_preread_server_name; } "+
		"server { listen 1; ssl_preread on; proxy_pass u; } }", "hash_key: source_ip", split, "does not know the sni", "!own hash")
	wantImport(t, "http { upstream u { server a; server b; sticky cookie id; } server { listen 80; location / { proxy_pass http://u; } } }", split)
}

func TestAHostThatMqedgeCannotSendIsNoted(t *testing.T) {
	for location, note := range map[string]string{
		`proxy_pass http://app:8080; proxy_set_header Host "";`:        "mqedge cannot send",
		"proxy_pass http://app:8080; proxy_set_header Host $arg_host;": "mqedge cannot send",
		"grpc_pass app:8080; grpc_set_header Host $host;":              "gRPC calls get the endpoint's address",
	} {
		wantImport(t, "http { server { listen 80 http2; location / { "+location+" } } }", "stricter than before: "+note, "!request_headers:", "!authority:")
	}
}
