package e2e

import (
	"fmt"
	"regexp"
	"testing"
)

// A tunnel on the same host names its client in X-Forwarded-For. Each original passes that header on without any directive for it.
func TestLongTheAdviceForAProxyInFrontGivesTheBrokerTheClientsAddress(t *testing.T) {
	t.Parallel()
	const upgrade = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"
	for name, c := range map[string]struct{ program, original string }{
		"nginx with /mqtt":     {"nginx", "http { server { listen %s; location /mqtt { proxy_pass http://%s; " + upgrade + " } } }"},
		"nginx with /":         {"nginx", "http { server { listen %s; location / { proxy_pass http://%s; " + upgrade + " } } }"},
		"HAProxy in mode http": {"haproxy", "listen ws\n mode http\n bind %s\n server node1 %s\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := deadAddress(t)
			original := fmt.Sprintf(c.original, address, startForwardedBroker(t))
			config := importAdvising(t, c.program, original, "EMQX sees all its clients at one address", "websocket.trust_forwarded")
			wantAddress := func(peer, want string) {
				t.Helper()
				if got := visitWebSite(t, peer, "ws://"+address+"/mqtt", []string{"X-Forwarded-For: 198.51.100.7"}); got != "connected as "+want {
					t.Errorf("the client of %s is %s, want %s", peer, got, want)
				}
			}
			e := start(t, config)
			wantAddress("127.0.0.1", "127.0.0.2")

			e.reload(regexp.MustCompile(`(?m)^    protocol: .*$`).ReplaceAllString(config, "$0\n    websocket: {trust_forwarded: [127.0.0.1]}"))
			wantAddress("127.0.0.1", "198.51.100.7")
			wantAddress("127.0.0.2", "127.0.0.2")
		})
	}
}
