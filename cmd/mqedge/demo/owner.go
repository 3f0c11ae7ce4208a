package demo

import (
	"net"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/socketuser"
)

// ownerCheck decides who may use the demo's admin address, which is on loopback and has no token. Where the kernel cannot recognise the
// visitor, as on macOS, every local user may. That exposes little, because the edge has only the demo's brokers, which admit everybody.
func ownerCheck(o Options) func(net.Conn) (bool, error) {
	if o.InContainer || !socketuser.Supported() {
		return func(net.Conn) (bool, error) { return true, nil }
	}
	return admin.IsOwner
}
