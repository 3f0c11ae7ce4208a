package carrier

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = testwait.Patience

// raw is a codec for messages that are already bytes.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (raw) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = append([]byte{}, b...)
	return nil
}
func (raw) Name() string { return "proto" }

// rig is a carrier between a client and a provider. The provider responds when answer is closed.
type rig struct {
	*Carrier
	relay    *relay.Relay
	answer   chan struct{} // closed: at once
	accept   net.Listener
	ends     chan relay.Result
	pairs    chan relay.Pair
	counters relay.Counters
	client   *grpc.ClientConn
	sources  *ports.Set // of connections to the provider
}

// eachRelay runs a test with an event loop and without.
func eachRelay(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		t.Run(fmt.Sprint(loops, " loops"), func(t *testing.T) {
			t.Parallel()
			test(t, newRig(t, loops, nil))
		})
	}
}

// newRig makes a rig whose provider uses TLS if certificate is not nil.
func newRig(t *testing.T, loops int, certificate *tls.Certificate) *rig {
	t.Helper()
	r := &rig{answer: make(chan struct{}), ends: make(chan relay.Result, 16), pairs: make(chan relay.Pair, 16)}
	r.sources = ports.New()
	r.sources.Configure([]netip.Addr{netip.MustParseAddr("127.0.0.1")}, 10)
	providers, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	var secure func(string) *tls.Config
	transport := insecure.NewCredentials()
	if certificate != nil {
		transport = credentials.NewServerTLSFromCert(certificate)
		secure = func(string) *tls.Config { return &tls.Config{InsecureSkipVerify: true} }
	}
	server := grpc.NewServer(grpc.Creds(transport), grpc.ForceServerCodec(raw{}), grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		var request []byte
		if err := s.RecvMsg(&request); err != nil {
			return err
		}
		select {
		case <-r.answer:
		case <-s.Context().Done():
			return s.Context().Err()
		}
		return s.SendMsg(&request)
	}))
	served := make(chan struct{})
	go func() { defer close(served); server.Serve(providers) }()

	r.relay, err = relay.New(relay.RelayOptions{Loops: loops})
	must.Succeed(t, err)
	pool := balancer.New("calls", balancer.Options{})
	pool.Update([]balancer.Endpoint{{Addr: providers.Addr().String()}})
	r.Carrier = New(r.relay, 0, exhook.Options{
		Name: "calls", Pool: pool,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return (&dial.Dialer{TLS: secure, Sources: r.sources}).DialHTTP2(ctx, r.relay, addr)
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	relaying, carrying := make(chan struct{}), make(chan struct{})
	go func() { defer close(relaying); r.relay.Run(ctx) }()
	running, stop := context.WithCancel(context.Background())
	go func() { defer close(carrying); r.Run(running) }()

	r.accept, err = net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	accepted := make(chan struct{})
	go func() {
		defer close(accepted)
		for {
			c, err := r.accept.Accept()
			if err != nil {
				return
			}
			conn, err := relay.NewConn(c.(*net.TCPConn), nil)
			if err != nil {
				t.Error(err)
				return
			}
			p, err := r.Add(conn, nil, &r.counters, func(res relay.Result) { r.ends <- res })
			if err != nil {
				t.Error(err)
				return
			}
			r.pairs <- p
		}
	}()
	r.client, err = grpc.NewClient("passthrough:///"+r.accept.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(raw{})), grpc.WithNoProxy())
	must.Succeed(t, err)
	t.Cleanup(func() {
		r.client.Close()
		r.accept.Close()
		<-accepted
		stop()
		<-carrying
		server.Stop()
		<-served
		cancel()
		<-relaying
		for _, p := range r.sources.Pairs() {
			if p.Used != 0 {
				t.Errorf("source ports were not released once: %+v", p)
			}
		}
	})
	return r
}

func (r *rig) call(text string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	in, out := []byte(text), []byte(nil)
	err := r.client.Invoke(ctx, "/a.Service/Echo", &in, &out, grpc.WaitForReady(true))
	return string(out), err
}

// end waits for the end of a client's connection.
func (r *rig) end(t *testing.T) relay.Result {
	t.Helper()
	select {
	case res := <-r.ends:
		return res
	case <-time.After(patience):
		t.Fatal("the connection does not end")
		return relay.Result{}
	}
}

// ready waits until a call succeeds, so a provider is connected.
func (r *rig) ready(t *testing.T) {
	t.Helper()
	for by := time.Now().Add(patience); ; {
		_, err := r.call("ready")
		if err == nil {
			return
		}
		if status.Code(err) != codes.Unavailable || time.Now().After(by) {
			t.Fatal(err)
		}
	}
}

func TestCallsAreCarriedAndCounted(t *testing.T) {
	eachRelay(t, func(t *testing.T, r *rig) {
		close(r.answer)
		r.ready(t)
		text := strings.Repeat("x", 100_000)
		if got, err := r.call(text); err != nil || got != text {
			t.Fatalf("%d bytes, %v", len(got), err)
		}
		p := <-r.pairs
		r.client.Close()
		res := r.end(t)
		if res.Reason != relay.ClientClosed && res.Reason != relay.ClientReset || res.FromClient < 100_000 || res.ToClient < 100_000 ||
			res.FromClient != r.counters.FromClient.Load() || res.ToClient != r.counters.ToClient.Load() {
			t.Errorf("%+v, counted %d and %d", res, r.counters.FromClient.Load(), r.counters.ToClient.Load())
		}
		if in, out := p.Bytes(); in != res.FromClient || out != res.ToClient {
			t.Errorf("%d and %d bytes, want %+v", in, out, res)
		}
	})
}

func TestProvidersAreCalledOverTLS(t *testing.T) {
	cert := testcert.Untrusted(t)
	for _, loops := range []int{0, 1} {
		r := newRig(t, loops, &cert)
		close(r.answer)
		r.ready(t)
		text := strings.Repeat("x", 100_000)
		if got, err := r.call(text); err != nil || got != text {
			t.Errorf("%d loops: %d bytes, %v", loops, len(got), err)
		}
	}
}

func TestAHandshakeWithASilentProviderEndsWithItsContext(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer silent.Close()
	for _, loops := range []int{0, 1} {
		r, err := relay.New(relay.RelayOptions{Loops: loops})
		must.Succeed(t, err)
		defer r.Close()
		ctx, cancel := context.WithCancel(context.Background())
		go func() {
			if c, err := silent.Accept(); err == nil {
				defer c.Close()
				c.Read(make([]byte, 1)) // the handshake has begun
				cancel()
			}
		}()
		d := dial.Dialer{TLS: func(string) *tls.Config { return &tls.Config{InsecureSkipVerify: true} }}
		if _, err := d.DialHTTP2(ctx, r, silent.Addr().String()); !errors.Is(err, context.Canceled) {
			t.Errorf("%d loops: %v", loops, err)
		}
	}
}

func TestAGracefulCloseWaitsForTheCallInProgress(t *testing.T) {
	eachRelay(t, func(t *testing.T, r *rig) {
		answered := make(chan error, 1)
		go func() {
			for { // until a provider is there
				_, err := r.call("slow")
				if status.Code(err) != codes.Unavailable {
					answered <- err
					return
				}
			}
		}()
		p := <-r.pairs
		r.awaitCall(t)
		p.CloseGracefully("leaving", nil, time.Minute)
		select {
		case res := <-r.ends:
			t.Fatalf("it ended with a call under way: %+v", res)
		case <-time.After(300 * time.Millisecond):
		}
		close(r.answer)
		if err := <-answered; err != nil {
			t.Error(err)
		}
		if res := r.end(t); res.Reason != "leaving" {
			t.Errorf("%+v", res)
		}
	})
}

func TestCloseEndsAConnectionWithACallUnderWay(t *testing.T) {
	eachRelay(t, func(t *testing.T, r *rig) {
		failed := make(chan error, 1)
		go func() {
			for { // until a provider is there
				_, err := r.call("never answered")
				if s := status.Convert(err); s.Code() != codes.Unavailable || !strings.Contains(s.Message(), "no server") {
					failed <- err
					return
				}
			}
		}()
		p := <-r.pairs
		r.awaitCall(t)
		p.Close("told")
		if res := r.end(t); res.Reason != "told" {
			t.Errorf("%+v", res)
		}
		r.client.Close()
		<-failed
	})
}

// awaitCall waits until a call is at the provider.
func (r *rig) awaitCall(t *testing.T) {
	t.Helper()
	testwait.Until(t, "a call is at the provider", func() bool {
		return slices.ContainsFunc(r.Status().Providers, func(p exhook.ProviderStatus) bool { return p.InFlight > 0 })
	})
}

func TestShutdownClosesIdleClients(t *testing.T) {
	eachRelay(t, func(t *testing.T, r *rig) {
		close(r.answer)
		r.ready(t)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		must.Succeed(t, r.Shutdown(ctx))
		r.end(t)
	})
}

func TestShutdownServesTheCallInProgressAndClosesLaterConnections(t *testing.T) {
	eachRelay(t, func(t *testing.T, r *rig) {
		answered := make(chan error, 1)
		go func() {
			for { // until a provider is there
				_, err := r.call("slow")
				if status.Code(err) != codes.Unavailable {
					answered <- err
					return
				}
			}
		}()
		r.awaitCall(t)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		left := make(chan error, 1)
		go func() { left <- r.Shutdown(ctx) }()
		late, err := grpc.NewClient("passthrough:///"+r.accept.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		must.Succeed(t, err)
		defer late.Close()
		late.Connect()
		r.end(t) // the late connection, which has no call
		select {
		case err := <-left:
			t.Fatal("it left with a call under way:", err)
		default:
		}
		close(r.answer)
		must.Succeed(t, <-answered)
		must.Succeed(t, <-left)
		r.end(t)
	})
}
