//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/mqedge/mqedge/bench/link"
	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/sink"
)

// bed is a test bed for one measurement: a proxy between a load generator and a sink. All three are new processes, so that no state,
// such as ports in TIME_WAIT, remains from an earlier measurement.
type bed struct {
	proxy *peers.Process
	load  *child
	crowd *child // a second generator; usually nil
	sink  *child
	link  *link.Link // It is nil if the clients use loopback.
	ca    []byte     // nil is plain TCP
	leaf  []byte     // The clients' certificate and key, or nil without mTLS.
	tls12 bool       // instead of TLS 1.3
	http  bool       // the clients do not speak MQTT
	ws    bool       // MQTT over WebSocket
	clean bool       // the clients have clean sessions, which mqedge translates
	seed  uint64
}

type bedOptions struct {
	dir   string
	peer  peers.Peer
	link  *link.Link   // It is nil if the clients use loopback.
	cert  *certificate // nil is plain TCP
	mtls  keyType      // The key of the clients' CA, or noKey without mTLS.
	tls12 bool         // instead of TLS 1.3
	grpc  bool         // hook servers in place of the sink, and plain TCP
	busy  bool         // the hook servers have few workers and take time
	http  bool         // a site in place of the sink, and plain TCP
	ws    bool         // MQTT over WebSocket
	apart bool         // the proxy has one core, and everything else the others
	cores int          // The proxy runs as if the host had so many cores, unless this is 0.
	seed  uint64

	healthChecks bool // HAProxy and mqedge-translate check their endpoints.
}

// newBed starts the three processes. Call close even after an error.
func newBed(ctx context.Context, opts bedOptions) (*bed, error) {
	framesReachSink := opts.ws && !opts.peer.Terminates // Then only a persistent session can move live.
	translates := opts.peer.Tuned == "translate" && !framesReachSink
	b := &bed{link: opts.link, clean: translates, tls12: opts.tls12, http: opts.http, ws: opts.ws, seed: opts.seed}
	proxied := peers.Options{
		Dir: opts.dir, TLS12: opts.tls12, Calls: opts.grpc, Overload: opts.busy, HTTP: opts.http, OverWebSocket: opts.ws, Cores: opts.cores,
		HealthChecks: opts.healthChecks,
	}
	upstream := "sink"
	switch {
	case opts.busy:
		upstream = "workers"
	case opts.grpc:
		upstream = "provider"
	case opts.http:
		upstream = "site"
	}
	if opts.cert != nil {
		proxied.Cert, proxied.Key, b.ca = opts.cert.certFile, opts.cert.keyFile, opts.cert.pem
	}
	if opts.mtls != noKey {
		client, err := newClientCertificate(opts.dir, opts.mtls)
		if err != nil {
			return b, err
		}
		proxied.ClientCA, b.leaf = client.caFile, client.pem
	}
	if opts.link != nil {
		proxied.IP = link.Near
	}
	own, others := process.AnyCore, process.AnyCore
	if opts.apart {
		own, others = process.FirstCore, process.OtherCores
	}
	err := others.Start(func() (err error) {
		// Each endpoint has its own address, so that the proxy can use all source ports for each.
		if b.sink, err = startChild(ctx, upstream, "127.0.0.2:0", "127.0.0.3:0", "127.0.0.4:0"); err == nil {
			b.load, err = startChild(ctx, "load")
		}
		return err
	})
	if err != nil {
		return b, err
	}
	if err := b.sink.dec.Decode(&proxied.Endpoints); err != nil {
		return b, fmt.Errorf("%s: %w", upstream, err)
	}
	return b, own.Start(func() (err error) {
		b.proxy, err = opts.peer.Start(ctx, proxied)
		return err
	})
}

func (b *bed) close() {
	for _, generator := range []*child{b.load, b.crowd} {
		if generator != nil {
			generator.close()
		}
	}
	if b.proxy != nil {
		b.proxy.Stop()
	}
	if b.sink != nil {
		b.sink.close()
	}
}

func (b *bed) ask(request load.Request) (load.Reply, error) { return b.load.generate(request) }

// client returns the options for n connections to the proxy.
func (b *bed) client(n, firstPublish int) load.Options {
	return load.Options{
		Addr: b.proxy.Addr, Conns: n, CA: b.ca, ServerName: serverName, TLS12: b.tls12, HTTP: b.http, WebSocket: b.ws,
		FirstPublish: firstPublish, CleanSession: b.clean, Certificate: b.leaf,
	}
}

// connect opens n connections and starts a measurement with the result.
func (b *bed) connect(n, firstPublish int) (m report.Measurement, err error) {
	opts := b.client(n, firstPublish)
	reply, err := b.ask(load.Request{Connect: &opts})
	if err != nil {
		return m, err
	}
	return m, connected(&m, n, reply.Outcome)
}

// connected adds the number of open connections to m. None at all is an error.
func connected(m *report.Measurement, n int, outcome *load.Outcome) error {
	m.Connections = outcome.OK
	if m.Connections == 0 {
		return fmt.Errorf("no connection through the proxy: %v", outcome.Failed)
	}
	if m.Connections < n {
		m.Remark("%d of %d connections failed: %v", n-m.Connections, n, outcome.Failed)
	}
	return nil
}

// checkSink adds problems that the sink found to m.
func (b *bed) checkSink(m *report.Measurement) error {
	var seen sink.Stats
	if err := b.sink.ask("stats", &seen); err != nil {
		return fmt.Errorf("sink: %w", err)
	}
	if seen.WithoutHeader > 0 {
		m.Remark("%d connections reached the sink without a PROXY header", seen.WithoutHeader)
	}
	if seen.Malformed > 0 {
		m.Remark("%d connections sent malformed data to the sink", seen.Malformed)
	}
	if seen.Connections < int64(m.Connections) {
		m.Remark("the sink saw only %d of %d connections", seen.Connections, m.Connections)
	}
	return nil
}
