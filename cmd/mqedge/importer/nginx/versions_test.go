package nginx

import "testing"

func TestTLSVersionsMayHaveAnyCase(t *testing.T) {
	const text = `stream { server {
		listen 8883 ssl; ssl_certificate c.pem; ssl_certificate_key k.pem; ssl_protocols TLSV1.1 tlsv1.2; proxy_pass a:1883;
	} }`
	wantImport(t, text, `min_version: "1.1"`, `max_version: "1.2"`, "!does not support", "!looser")
}
