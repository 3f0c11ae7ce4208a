package e2e

import (
	"bufio"
	"fmt"
	"net/http"
)

// healthPathInAShortage uses up the open files, and leaves silent clients in the queue in front of the load balancer's check.
func healthPathInAShortage(r *rig) {
	const limit = 128
	r.start(setup{webSocket: "health_path: /health", prepare: func(e *edge) { e.limitOpenFiles(limit) }})
	leave := r.overload(limit, 1, hold)
	for range 20 {
		r.dialAs(carol)
	}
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
			r.dialAs(carol) // It takes the files that are still free.
			return fmt.Sprintf("the check got %s", response.Status)
		}
		return ""
	})
	r.tls = ours
	leave()
	r.awaitServed(bob, reply)
}
