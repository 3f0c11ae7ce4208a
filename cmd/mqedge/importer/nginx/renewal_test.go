package nginx

import "testing"

func TestCertbotsCertificatesGetANoteEvenIfTheirSiteStaysInNginx(t *testing.T) {
	const (
		pair = "ssl_certificate /nowhere/letsencrypt/live/a/fullchain.pem; ssl_certificate_key /nowhere/letsencrypt/live/a/privkey.pem;"
		note = "ssl_certificate: information: this certificate's renewal"
	)
	wantImport(t, "stream { "+pair+" server { listen 8883 ssl; proxy_pass 10.0.0.1:1883; } }", note)
	wantImport(t, `http {
		server { listen 80; return 301 https://$host$request_uri; }
		server { listen 443 ssl; `+pair+` root /srv; }
	}`, note, "redirect: https")
}
