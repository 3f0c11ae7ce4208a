package edge

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/relay"
)

func TestByDefaultOnlyGRPCConnectionsHaveAUserTimeout(t *testing.T) {
	devices, hooks, upstream := configs.DefaultListener(), configs.DefaultListener(), configs.DefaultUpstream()
	hooks.Protocol = "grpc"
	written := configs.TCP{KeepAlive: time.Second, UserTimeout: time.Hour}
	for name, c := range map[string]struct{ got, want relay.TCP }{
		"from devices":   {listenerTCPOptions(&devices), relay.TCP{ProbeFor: 15 * time.Minute}},
		"to brokers":     {tcpOptions(upstream.TCP), relay.TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}},
		"from EMQX":      {listenerTCPOptions(&hooks), relay.TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Minute}},
		"from EMQX, off": {callTCPOptions(configs.ListenerTCP{KeepAliveWritten: true}.OfCallers()), relay.TCP{}},
		"from EMQX, short": {
			callTCPOptions(configs.ListenerTCP{UserTimeout: 10 * time.Second}.OfCallers()),
			relay.TCP{KeepAlive: 5 * time.Second, UserTimeout: 10 * time.Second},
		},
		"to hook servers": {callTCPOptions(upstream.TCP), relay.TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Minute}},
		"written":         {callTCPOptions(written), relay.TCP{KeepAlive: time.Second, UserTimeout: time.Hour}},
		"written as 0s":   {callTCPOptions(configs.TCP{}), relay.TCP{}},
	} {
		if c.got != c.want {
			t.Errorf("%s: %+v, want %+v", name, c.got, c.want)
		}
	}
}
