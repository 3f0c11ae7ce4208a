package e2e

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
)

// healthPathInAShortage uses up the open files, and leaves silent clients in the queue in front of the load balancer's check.
func healthPathInAShortage(r *rig) {
	const limit = 128
	r.start(setup{listener: r.greetingTimeouts("1h"), webSocket: "health_path: /health", prepare: func(e *edge) { e.limitOpenFiles(limit) }})
	leave := r.overload(limit, 1, hold)
	var silent []net.Conn
	addSilentClients := func() {
		for range 20 {
			if c, err := r.dialAs(carol); err == nil {
				silent = append(silent, c)
			}
		}
	}
	addSilentClients()
	ours := r.tls
	r.tls = r.pki.trusting() // without HTTP/2
	eventually(r.t, func() string {
		c := r.send(bob, "GET /health HTTP/1.1\r\nHost: edge.example\r\n\r\n")
		response, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusServiceUnavailable {
			addSilentClients() // They take the files that are still free. On a busy host, the load may have left most of them.
			return fmt.Sprintf("the check got %s", response.Status)
		}
		return ""
	})
	r.tls = ours
	leave()
	for _, c := range silent {
		c.Close()
	}
	r.awaitServed(bob, reply)
}
