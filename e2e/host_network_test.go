package e2e

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// instancePorts returns the ports of an instance, as in configs/examples/host-network-agent.yaml.
func instancePorts(number int) []string {
	return []string{fmt.Sprint(61880 + number), fmt.Sprint(61890 + number), fmt.Sprint(61870 + number)}
}

func TestLongTheHostNetworkExampleServesInstancesThatStartAndDie(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	edgeHost, host := c.net+"1", c.net+"2"
	addresses := func(number int) (all []string) {
		for _, port := range instancePorts(number) {
			all = append(all, host+":"+port)
		}
		return all
	}
	var instances []*instance
	var present []string
	for number := 1; number <= 5; number++ {
		instances = append(instances, startInstance(t, addresses(number)...))
		present = append(present, addresses(number)...)
	}
	pki := newAuthority(t)
	pair := pki.server()
	key, errs, code := run(t, "keygen")
	if code != 0 {
		t.Fatal(errs)
	}
	c.keys = key

	e := c.prepare(example(t, "host-network-edge.yaml", map[string]string{
		"0.0.0.0:8884": edgeHost + ":8884", "127.0.0.1:7946": edgeHost + ":7946", "key_file: gossip.keys": "key_file: keys",
		"certs/cert.pem": pair.cert, "certs/key.pem": pair.key,
		"send_proxy: v2": "send_proxy: v2\n    connect_timeout: 1h\n    connack_timeout: 1h", // No client may have to wait for a dead instance.
	}))
	e.launch()
	agentConfig := example(t, "host-network-agent.yaml", map[string]string{
		"127.0.0.1:7946": edgeHost + ":7946", "127.0.0.1:7947": host + ":7947", "127.0.0.1:9902": "127.0.0.1:0", "key_file: gossip.keys": "key_file: keys",
	})
	agent := c.prepare(agentConfig)
	agent.launch()
	e.awaitReady()
	agent.awaitReady()
	e.awaitEndpoints("emqx", present...)

	clients := newReturners(t, edgeHost+":8884", pki.trusting(), 60)
	for i, in := range instances {
		if n := e.connectionsOn(in); n == 0 {
			t.Errorf("instance %d has none of the 60 clients", i+1)
		}
	}

	// Add a sixth instance. Only the configuration of the agent changes.
	sixth := startInstance(t, addresses(6)...)
	const line = `    - {service: emqx, address: ":%s", node: emqx%d, send_proxy: v2, check: {type: mqtt}}` + "\n"
	for _, port := range instancePorts(6) {
		agentConfig = strings.TrimRight(agentConfig, "\n") + "\n" + fmt.Sprintf(line, port, 6)
	}
	if !strings.Contains(agentConfig, fmt.Sprintf(line, instancePorts(5)[2], 5)) {
		t.Fatal("the example has other lines")
	}
	agent.reload(agentConfig)
	e.awaitEndpoints("emqx", append(present, addresses(6)...)...)
	for i := range 12 {
		mustConnect(t, edgeHost+":8884", pki.trusting(), fmt.Sprint("later-", i))
	}
	if n := e.connectionsOn(sixth); n != 12 { // each port of the others has 4 clients
		t.Errorf("the new instance got %d of 12 clients, want all", n)
	}
	if n := e.metrics()[`mqedge_reloads_total{result="ok"}`]; n != 0 {
		t.Errorf("the edge was reloaded %v times", n)
	}

	// kill -9 of an instance with clients.
	victims := e.connectionsOn(instances[1])
	instances[1].kill()
	clients.awaitReturns(victims)
	clients.check()
	if n := e.connectionsOn(instances[1]); n != 0 {
		t.Errorf("%d clients on an instance that was killed", n)
	}
}

// connectionsOn returns the number of connections from the edge to an instance.
func (e *edge) connectionsOn(i *instance) (n int) {
	for _, ep := range e.upstream("emqx").Endpoints {
		if slices.Contains(i.addresses, ep.Address) {
			n += ep.Connections
		}
	}
	return n
}

// returners are clients that connect again when they lose their connection, but only once.
type returners struct {
	t       testing.TB
	mu      sync.Mutex
	returns int // attempts to connect again
	bad     []error
}

func newReturners(t testing.TB, address string, config *tls.Config, size int) *returners {
	t.Helper()
	c := &returners{t: t}
	var living sync.WaitGroup
	var first []*device
	for i := range size {
		d, err := connect(address, config, fmt.Sprint("returner-", i))
		must.Succeed(t, err)
		first = append(first, d)
	}
	over := make(chan struct{})
	t.Cleanup(func() {
		close(over)
		for _, d := range first {
			d.Close()
		}
		finishes(t, "the returning clients", living.Wait)
	})
	for i, d := range first {
		living.Go(func() { c.run(d, over, address, config, fmt.Sprint("returner-", i)) })
	}
	return c
}

func (c *returners) run(d *device, over <-chan struct{}, address string, config *tls.Config, id string) {
	d.SetDeadline(time.Time{})
	d.Read(make([]byte, 1)) // returns when the connection is closed
	d.Close()
	select {
	case <-over:
		return
	default:
	}
	again, err := connect(address, config, id)
	c.mu.Lock()
	c.returns++
	if err != nil {
		c.bad = append(c.bad, err)
	}
	c.mu.Unlock()
	if err != nil {
		return
	}
	defer again.Close()
	again.SetDeadline(time.Time{})
	go func() { <-over; again.Close() }()
	again.Read(make([]byte, 1))
	select {
	case <-over:
	default:
		c.mu.Lock()
		c.bad = append(c.bad, fmt.Errorf("%s lost its connection a second time", id))
		c.mu.Unlock()
	}
}

// awaitReturns waits until n clients have tried to connect again.
func (c *returners) awaitReturns(n int) {
	c.t.Helper()
	eventually(c.t, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.returns < n {
			return fmt.Sprintf("%d of %d connected again", c.returns, n)
		}
		return ""
	})
}

// check reports errors.
func (c *returners) check() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, err := range c.bad {
		c.t.Error(err)
	}
}
