//go:build emqx && linux

package e2e

import (
	"testing"
	"time"

	"google.golang.org/grpc"
)

// resumeDelay is how long a hook server takes for session.resumed. Without a delay, EMQX's own takeover sometimes loses a message: see
// docs/reference/moves.md. It is far above the 20 ms that suffice on a quiet host.
const resumeDelay = 500 * time.Millisecond

// startPasswordServer starts a hook server that accepts only livePassword, in every version of the protocol.
func startPasswordServer(t testing.TB, address string) *provider {
	t.Helper()
	p := &provider{hooks: []string{"client.authenticate", "session.resumed"}, instead: checkPassword}
	return p.start(t, address, nil)
}

func checkPassword(stream grpc.ServerStream, method string, request []byte) (reply []byte, err error) {
	if method == "OnClientAuthenticate" && subjectField(request, passwordField) != livePassword {
		return []byte(denied), nil
	}
	if method == "OnSessionResumed" {
		select {
		case <-time.After(resumeDelay):
		case <-stream.Context().Done():
		}
	}
	return nil, nil
}
