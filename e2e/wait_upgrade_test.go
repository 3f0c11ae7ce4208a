package e2e

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestAWaitCountsTheLiveMovesThatFinishDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	const devices = 6
	nodes := broker.NewCluster()
	began, release := make(chan struct{}), make(chan struct{})
	signalBegan := sync.OnceFunc(func() { close(began) })
	a, _ := startStandIn(t, nodes, broker.Options{Addr: "127.0.0.2:0"})
	b, _ := startStandIn(t, nodes, broker.Options{Addr: "127.0.0.3:0", Authenticate: func(ctx context.Context, _ packets.Packet, _ net.Addr) byte {
		signalBegan()
		select {
		case <-release:
		case <-ctx.Done():
		}
		return 0
	}})
	r := startUpgradable(t, mqttTo("emqx", "move: live, send_proxy: v2, endpoints: "+endpoints(a.tcp, b.tcp)))
	r.command("drain", b.tcp)
	for i := range devices {
		connectWithSession(t, r.edge, fmt.Sprint("dev-", i))
	}
	r.command("enable", b.tcp)
	r.command("drain", a.tcp, "--over", "0s")
	<-began
	r.kill(syscall.SIGUSR2)
	r.awaitLog("taking over from the previous process")
	close(release)
	r.upgraded()
	out, errs, code := run(t, "drain", "--admin", r.admin, a.tcp, "--wait")
	if code != 0 || !strings.Contains(out, fmt.Sprint(devices, " clients moved live")) {
		t.Errorf("%d %s%s", code, out, errs)
	}
	r.awaitMetric(`mqedge_live_moves_total{upstream="emqx"}`, devices)
}
