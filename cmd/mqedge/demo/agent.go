package demo

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"io"
	"sync"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge"
)

// Names of the announced services.
const (
	emqxService  = "emqx"
	hooksService = "hooks"
)

// agent is another mqedge on the host of the brokers and hook servers, which announces them. It has no listeners, so
// it needs no event loops.
type agent struct {
	edge              *edge.Edge
	joinAddr, keyFile string

	mu            sync.Mutex
	announcements []configs.Announcement // They take effect at the next reload.

	stop  context.CancelFunc
	ended chan struct{}
}

// startAgent starts an agent that joins the gossip member at joinAddr.
func startAgent(joinAddr, keyFile, version string, announcements []configs.Announcement) (*agent, error) {
	a := &agent{joinAddr: joinAddr, keyFile: keyFile, announcements: announcements, ended: make(chan struct{})}
	a.edge = edge.New(edge.Options{Load: a.buildConfig, LogOutput: io.Discard, Version: version})
	if err := a.edge.Start(); err != nil {
		return nil, err
	}
	stop, stopNow := context.WithCancel(context.Background())
	a.stop = stopNow
	go func() {
		defer close(a.ended)
		a.edge.Run(context.Background(), stop)
	}()
	return a, nil
}

func (a *agent) buildConfig() (*configs.Config, configs.Problems) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := configs.Default()
	c.Admin.Bind, c.AccessLog.Path = "", ""
	c.Gossip = gossipSection("agent", a.keyFile)
	c.Gossip.Join, c.Gossip.Announce = []string{a.joinAddr}, a.announcements
	return &c, nil
}

// announce changes the announcements and reloads the configuration, as SIGHUP does.
func (a *agent) announce(announcements []configs.Announcement) error {
	a.mu.Lock()
	a.announcements = announcements
	a.mu.Unlock()
	return a.edge.Reload()
}

// close ends the agent at once, without a graceful shutdown. The edge that it announces to has ended by then.
func (a *agent) close() {
	a.stop()
	<-a.ended
}

// announcement returns an announcement of a service at host:port.
func announcement(service, addr string) configs.Announcement {
	a := configs.DefaultAnnouncement()
	a.Service, a.Address = service, addr
	return a
}

// gossipSection returns the gossip configuration of a member.
func gossipSection(name, keyFile string) *configs.Gossip {
	g := configs.DefaultGossip()
	g.Name, g.Bind, g.Label, g.KeyFile = name, "127.0.0.1:0", "demo", keyFile
	return &g
}

// newGossipKey returns a key as mqedge keygen prints it.
func newGossipKey() []byte {
	key := make([]byte, 32)
	rand.Read(key) // rand.Read never fails
	return append(base64.StdEncoding.AppendEncode(nil, key), '\n')
}
