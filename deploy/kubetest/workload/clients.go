package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/mqedge/mqedge/deploy/kubetest"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	startInterval = 20 * time.Millisecond  // between the first connections of two clients
	visitInterval = 100 * time.Millisecond // between two short-lived clients
	retryDelay    = 100 * time.Millisecond
	maxVisitors   = 200 // that wait at the same time
)

// fleet runs all clients and prints their events.
type fleet struct {
	dial func(context.Context) (net.Conn, error)

	mu  sync.Mutex
	out *json.Encoder
}

// runClients returns when ctx ends.
func runClients(ctx context.Context, address, caFile string) error {
	dial, err := dialer(address, caFile)
	if err != nil {
		return err
	}
	f := &fleet{dial: dial, out: json.NewEncoder(os.Stdout)}
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := 0; i < kubetest.Clients && beat.Sleep(ctx, startInterval); i++ {
		wg.Go(func() { f.stay(ctx, resident(i)) })
	}
	waiting := make(chan struct{}, maxVisitors)
	for i := 0; beat.Sleep(ctx, visitInterval); i++ {
		waiting <- struct{}{}
		wg.Go(func() {
			f.visit(ctx, client{id: fmt.Sprint("visitor-", i), version: mqtt5})
			<-waiting
		})
	}
	return nil
}

func dialer(address, caFile string) (func(context.Context) (net.Conn, error), error) {
	tcp := &net.Dialer{Timeout: timeout}
	dial := tcp.DialContext
	if caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no certificate", caFile)
		}
		dial = (&tls.Dialer{NetDialer: tcp, Config: &tls.Config{RootCAs: roots}}).DialContext
	}
	return func(ctx context.Context) (net.Conn, error) { return dial(ctx, "tcp", address) }, nil
}

// resident returns the i-th client that stays connected. Of six, four use MQTT 5, and two use MQTT 3.1.1 with and without a
// persistent session.
func resident(i int) client {
	c := client{id: fmt.Sprint("client-", i), version: mqtt5}
	if i%6 >= 4 {
		c.version, c.persistent = mqtt311, i%6 == 4
	}
	return c
}

// stay keeps a client connected. It reconnects at once, so that its wait is only the time that the cluster needs.
func (f *fleet) stay(ctx context.Context, c client) {
	for {
		conn, wait, ok := f.login(ctx, c)
		if !ok {
			return
		}
		f.print(c, kubetest.Event{Kind: kubetest.Connected, Wait: wait})
		err := conn.exchange(ctx)
		if ctx.Err() != nil {
			return
		}
		f.print(c, kubetest.Event{Kind: kubetest.Disconnected, Error: err.Error()})
	}
}

func (f *fleet) visit(ctx context.Context, c client) {
	if conn, wait, ok := f.login(ctx, c); ok {
		f.print(c, kubetest.Event{Kind: kubetest.Visited, Wait: wait})
		conn.disconnect()
	}
}

// login tries until the client is accepted or ctx ends, and returns how long that took.
func (f *fleet) login(ctx context.Context, c client) (conn *connection, wait time.Duration, ok bool) {
	start := time.Now()
	for {
		transport, err := f.dial(ctx)
		if err == nil {
			conn, err = connect(transport, c)
		}
		if err == nil {
			return conn, time.Since(start), true
		}
		f.print(c, kubetest.Event{Kind: kubetest.Failed, Error: err.Error()})
		if !beat.Sleep(ctx, retryDelay) {
			return nil, 0, false
		}
	}
}

func (f *fleet) print(c client, e kubetest.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	e.Time, e.Client, e.Movable = time.Now(), c.id, c.movable()
	_ = f.out.Encode(e) // There is nowhere else to report that standard output has failed.
}
