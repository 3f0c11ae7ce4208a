package nginx

import "testing"

func TestSoKeepaliveNeedsNoColons(t *testing.T) {
	listening := func(keepalive string) string {
		return "stream { server { listen 1883 so_keepalive=" + keepalive + "; proxy_pass 10.0.0.1:1883; } }"
	}
	for _, value := range []string{"30m", "30m:", "30m::"} {
		wantImport(t, listening(value), "keepalive: 1800s", "!not valid")
	}
	wantImport(t, listening("often"), "so_keepalive=often is skipped, because the value is not valid")
}
