package problems

import (
	"slices"
	"strings"
	"syscall"

	"github.com/mqedge/mqedge/edge/admin"
)

// adviseIfClosing replaces the remedy of the latest problem if a broker is down because it closes new connections. The usual remedies
// point to the network, although this broker is reachable.
func (f *finder) adviseIfClosing(u *admin.Upstream, e *admin.Endpoint) {
	mayBeBroker := u.Protocol != "grpc" && u.Protocol != "http"
	if mayBeBroker && e.State == admin.Down && describesClose(e.Cause) {
		f.setRemedy("check the server's log and limits: EMQX closes new connections at its max_connections or max_conn_rate, while it starts, " +
			"and if the port or send_proxy is wrong")
	}
}

// describesClose reports whether a cause says that the endpoint has closed a connection. A cause is only a text, because upgrades pass it on.
func describesClose(cause string) bool {
	phrases := []string{syscall.ECONNRESET.Error(), syscall.EPIPE.Error(), "closed the connection"}
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(cause, phrase) })
}
