package load_test

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestConnectionsAreOpenedAndClosed(t *testing.T) {
	s := listen(t)
	var setups load.Setups
	r, err := setups.Run(t.Context(), load.SetupOptions{Addr: s.Addrs()[0], Conns: 50, Workers: 8})
	if err != nil {
		t.Fatal(err)
	}
	if r.OK != 50 || len(r.Failed) != 0 || r.Resumed != 0 || r.P50 <= 0 || r.P99 < r.P50 {
		t.Errorf("%+v, want 50 connections", r)
	}
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(30 * time.Second); s.Stats().Open > 0; <-tick.C {
		if time.Now().After(deadline) {
			t.Fatal("connections are left open")
		}
	}
	if got := s.Stats(); got.Connections != 50 {
		t.Errorf("the sink saw %+v", got)
	}
}

func TestEachWorkerResumesItsSessionIfRequested(t *testing.T) {
	s := listen(t)
	addr, root := terminate(t, s.Addrs()[0])
	var setups load.Setups
	opts := load.SetupOptions{Addr: addr, CA: root, ServerName: "soak.test", Conns: 40, Workers: 4}
	run := func() load.SetupResult {
		t.Helper()
		r, err := setups.Run(t.Context(), opts)
		if err != nil || r.OK != 40 {
			t.Fatalf("%+v, %v; want 40 connections", r, err)
		}
		return r
	}
	if r := run(); r.Resumed != 0 {
		t.Errorf("%d resumed without a request", r.Resumed)
	}
	opts.Resume = true
	if r := run(); r.Resumed < 36 || r.Resumed == 40 {
		t.Errorf("%d resumed, want all but the first of each worker", r.Resumed)
	}
	if r := run(); r.Resumed <= 36 {
		t.Errorf("%d resumed, want the first of each worker too, from the run before", r.Resumed)
	}
}

func TestX25519MLKEM768IsUsedOnlyIfRequested(t *testing.T) {
	addr, root := terminate(t, listen(t).Addrs()[0])
	for offered, want := range map[bool]int{false: 0, true: 2} {
		opts := load.Options{Addr: addr, CA: root, ServerName: "soak.test", Conns: 2, MLKEM: offered}
		r, err := new(load.Setups).Run(t.Context(), load.SetupOptions{Options: opts, Workers: 1})
		if err != nil || r.OK != 2 || r.MLKEM != want {
			t.Errorf("offered %v: %+v, %v", offered, r, err)
		}
	}
}

// terminate runs a TLS server that relays to upstream.
func terminate(t *testing.T, upstream string) (addr string, rootPEM []byte) {
	t.Helper()
	return terminateWith(t, upstream, new(tls.Config))
}

// terminateWith adds a certificate to config, and uses it for the server.
func terminateWith(t *testing.T, upstream string, config *tls.Config) (addr string, rootPEM []byte) {
	t.Helper()
	root := testcert.NewCA(t)
	config.Certificates = []tls.Certificate{testcert.TLS(t, root, ca.Leaf{DNSNames: []string{"soak.test"}})}
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { relay(client, upstream) })
		}
	})
	return l.Addr().String(), root.PEM()
}

func relay(client net.Conn, upstream string) {
	defer client.Close()
	server, err := net.Dial("tcp", upstream)
	if err != nil {
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _ = io.Copy(client, server)
		_ = client.Close()
	})
	_, _ = io.Copy(server, client)
	_ = server.Close()
	wg.Wait()
}
