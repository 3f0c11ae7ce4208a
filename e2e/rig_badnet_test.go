package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// badSituation is something that happens to devices in the field. Its function adds devices, causes the trouble, checks that it had an
// effect, and ends it.
type badSituation struct {
	name       string
	roundTrip  time.Duration // It applies to the devices' link.
	quick      bool          // Whether it takes only seconds, so that it also runs without MQEDGE_TEST_LONG.
	twoBrokers bool          // Whether the proxies have a backup, which the brokerLink also leads to.
	happen     func(*badNetwork)
}

// The addresses of a badNetwork. Both proxies run on one host, so that their devices share each outage and the broker.
//
//	devices ── deviceLink ── mqedge and nginx ── brokerLink ── broker
const (
	badNetDevices    = "10.79.0.2" // The devices themselves use the addresses that follow.
	badNetProxyFront = "10.79.0.1"
	badNetProxyBack  = "10.80.0.1"
	badNetBrokerIP   = "10.80.0.2"
	badNetBroker     = badNetBrokerIP + ":1883"
	badNetBackupIP   = "10.80.0.3"
	badNetBackup     = badNetBackupIP + ":1883"
	badNetLatecomer  = "10.79.0.200" // A device that is not compared.

	mqedgePlainPort, mqedgeTLSPort = 1883, 8883
	nginxPlainPort, nginxTLSPort   = 1884, 8884
)

// Neither configuration may set a timeout or a limit, because the test is about the defaults. The empty drain section keeps the harness
// from adding its own.
const (
	badNetMqedgeConfig = `
drain: {}
listeners:
  mqtt: {bind: "0.0.0.0:%d", upstream: emqx}
  mqtts: {bind: "0.0.0.0:%d", upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`
	badNetNginxConfig = `%s
daemon off;
pid nginx.pid;
error_log error.log notice;
events {}
stream {
  server {
    listen %d;
    listen %d ssl;
    ssl_certificate %s;
    ssl_certificate_key %s;
    proxy_pass emqx;
  }
  upstream emqx { %s }
}
`
)

// badNetwork is the hosts, links and programs of one situation.
type badNetwork struct {
	t   testing.TB
	pki *authority

	deviceEnd              linkEnd
	brokerHost             *host
	deviceLink, brokerLink *badLink

	mqedge   *upgradable
	nginx    *exec.Cmd
	nginxDir string
	broker   *remoteBroker
	backup   *remoteBroker // nil unless the situation has two brokers

	twins      []deviceTwins
	reconnects bool // Whether the situation forces the devices to open another connection.
}

// deviceTwins are two devices of one model.
type deviceTwins struct{ behindMqedge, behindNginx *fieldDevice }

// startBadNetwork starts the broker and the proxies.
func startBadNetwork(t testing.TB, s badSituation) *badNetwork {
	t.Helper()
	nginx := testneed.Program(t, "nginx")
	testneed.Program(t, "mosquitto_sub")
	needTUN(t)
	hosts := newInternet(t, "badnet-"+path.Base(t.Name()), 3).hosts
	deviceHost, proxyHost, brokerHost := hosts[0], hosts[1], hosts[2]

	n := &badNetwork{t: t, pki: newAuthority(t), brokerHost: brokerHost, deviceEnd: linkEnd{deviceHost, "front", badNetDevices}}
	n.deviceLink = startBadLink(t, n.deviceEnd, linkEnd{proxyHost, "front", badNetProxyFront}, s.roundTrip)
	brokerEnd := linkEnd{brokerHost, "back", badNetBrokerIP}
	n.brokerLink = startBadLink(t, linkEnd{proxyHost, "back", badNetProxyBack}, brokerEnd, 0)
	n.startBroker()
	if s.twoBrokers {
		brokerEnd.addAddress(badNetBackupIP)
		n.backup = startRemoteBroker(t, brokerHost, badNetBackup)
	}

	leaf := issued("edge.example")
	leaf.IPs = []net.IP{net.ParseIP(badNetProxyFront)}
	pair := n.pki.issue("server", leaf)
	n.startNginx(nginx, proxyHost, pair)
	n.startMqedge(proxyHost, pair)
	// The broker ends before mqedge, which would otherwise take its time to drain the devices that a bad link still hides.
	t.Cleanup(func() { n.broker.Close() })
	return n
}

func (n *badNetwork) startBroker() {
	n.t.Helper()
	n.broker = startRemoteBroker(n.t, n.brokerHost, badNetBroker)
}

func (n *badNetwork) startMqedge(h *host, pair keyPair) {
	n.t.Helper()
	brokers := endpoints(badNetBroker)
	if n.backup != nil {
		brokers = fmt.Sprintf("[{address: %q}, {address: %q, backup: true}]", badNetBroker, badNetBackup)
	}
	config := fmt.Sprintf(badNetMqedgeConfig, mqedgePlainPort, mqedgeTLSPort, pair.yaml(), brokers)
	n.mqedge = newUpgradable(n.t, config)
	h.adopt(n.mqedge.edge)
	n.mqedge.launch()
	n.mqedge.awaitReady()
}

func (n *badNetwork) startNginx(binary string, h *host, pair keyPair) {
	n.t.Helper()
	n.nginxDir = n.t.TempDir()
	file := filepath.Join(n.nginxDir, "nginx.conf")
	servers := "server " + badNetBroker + ";"
	if n.backup != nil {
		servers += " server " + badNetBackup + " backup;"
	}
	config := fmt.Appendf(nil, badNetNginxConfig, loadStream(), nginxPlainPort, nginxTLSPort, pair.cert, pair.key, servers)
	mustWrite(n.t, file, config)
	n.nginx = h.command(binary, "-p", n.nginxDir, "-c", file)
	runOther(n.t, n.nginx, filepath.Join(n.nginxDir, "nginx.pid"))
}

// reloadNginx returns when the previous worker has been told to end.
func (n *badNetwork) reloadNginx() {
	n.t.Helper()
	must.Succeed(n.t, n.nginx.Process.Signal(syscall.SIGHUP))
	eventually(n.t, func() string {
		log, err := os.ReadFile(filepath.Join(n.nginxDir, "error.log"))
		must.Succeed(n.t, err)
		if !strings.Contains(string(log), "gracefully shutting down") {
			return "nginx has not reloaded: " + string(log)
		}
		return ""
	})
}

// beginUpgrade returns when the new process of mqedge serves. The upgrade itself may last as long as handshakes are in progress.
func (n *badNetwork) beginUpgrade() {
	n.t.Helper()
	n.mqedge.kill(syscall.SIGUSR2)
	eventually(n.t, func() string {
		if n.mqedge.stderr.Count("msg=serving listener=mqtts") < 2 {
			return "the new process of mqedge does not serve"
		}
		return ""
	})
}

// awaitUpgrade waits until the previous process of mqedge has ended.
func (n *badNetwork) awaitUpgrade() {
	n.t.Helper()
	n.mqedge.upgraded()
	eventually(n.t, func() string {
		if !n.mqedge.hasEnded() {
			return "the previous process of mqedge is still running"
		}
		return ""
	})
}

// addDevices starts twins of each selected model. It does not wait for their connections.
func (n *badNetwork) addDevices(selected func(deviceModel) bool) {
	n.t.Helper()
	for _, model := range deviceModels {
		if selected(model) {
			n.addTwins(model)
		}
	}
}

func (n *badNetwork) addTwins(model deviceModel) deviceTwins {
	n.t.Helper()
	var mqedgePort, nginxPort uint16 = mqedgePlainPort, nginxPlainPort
	if model.tls {
		mqedgePort, nginxPort = mqedgeTLSPort, nginxTLSPort
	}
	previous := netip.MustParseAddr(badNetDevices)
	for _, d := range n.devices() {
		previous = d.address
	}
	var twins deviceTwins
	twins.behindMqedge = n.startDevice(model, "mqedge", mqedgePort, previous.Next())
	twins.behindNginx = n.startDevice(model, "nginx", nginxPort, twins.behindMqedge.address.Next())
	n.twins = append(n.twins, twins)
	return twins
}

func (n *badNetwork) startDevice(model deviceModel, proxy string, port uint16, address netip.Addr) *fieldDevice {
	n.t.Helper()
	n.deviceEnd.addAddress(address.String())
	d := &fieldDevice{
		model: model, id: model.name + "-behind-" + proxy, address: address,
		proxy: netip.AddrPortFrom(netip.MustParseAddr(badNetProxyFront), port),
	}
	d.start(n.t, n.deviceEnd.host, n.pki)
	return d
}

func (n *badNetwork) devices() []*fieldDevice {
	var all []*fieldDevice
	for _, twins := range n.twins {
		all = append(all, twins.behindMqedge, twins.behindNginx)
	}
	return all
}

// sendToAll publishes a message for each device. It is retained, so a device that has yet to subscribe gets it too.
func (n *badNetwork) sendToAll(message string) {
	n.t.Helper()
	for _, d := range n.devices() {
		d.expected = append(d.expected, message)
		must.Succeed(n.t, n.broker.Publish(broker.Message{Topic: d.id, Payload: []byte(message), Retain: true}))
	}
}

// awaitEach waits until a condition holds for every device. The text completes a sentence that begins with the device's id.
func (n *badNetwork) awaitEach(otherwise string, holds func(*fieldDevice) bool) {
	n.t.Helper()
	eventually(n.t, func() string {
		devices := n.devices()
		i := slices.IndexFunc(devices, func(d *fieldDevice) bool { return !holds(d) })
		if i >= 0 {
			return fmt.Sprintf("%s %s (%s)", devices[i].id, otherwise, n.verdict(devices[i]))
		}
		return ""
	})
}

// awaitSubscribed waits until every device is served, as it must be before a situation begins.
func (n *badNetwork) awaitSubscribed() {
	n.t.Helper()
	n.sendToAll("welcome")
	n.awaitEach("is not served on a good network", func(d *fieldDevice) bool { return len(d.missing()) == 0 })
}
