package exhook_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/budget"
)

// streamLimited is an upstream with one endpoint that limits its concurrent streams. Like a TCP load balancer, the endpoint leads each
// connection to a server of its own. The servers hold every call until release, except those of the hook class Loading.
type streamLimited struct {
	*rig
	open    atomic.Int32 // The connections that are open.
	refuse  atomic.Bool  // New connections are refused.
	loading func(server int, h received) error
	held    atomic.Int32
	gate    chan struct{}
	calls   sync.WaitGroup

	mu      sync.Mutex
	servers []*provider
}

const limitedAddr = "balancer:1"

func withStreamLimit(t *testing.T, streams uint32, s setup, test func(t *testing.T, l *streamLimited)) {
	simulate(t, func(t *testing.T, in *pipes) {
		l := &streamLimited{gate: make(chan struct{}), loading: func(int, received) error { return nil }}
		t.Cleanup(func() {
			for _, server := range l.dialled() {
				server.kill()
			}
		})
		s.in = in
		s.settings.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			if l.refuse.Load() {
				return nil, errors.New("connection refused")
			}
			nc, err := in.dial(ctx, l.startServer(t, in, streams).addr)
			if err != nil {
				return nil, err
			}
			l.open.Add(1)
			return &countedConn{nc, sync.OnceFunc(func() { l.open.Add(-1) })}, nil
		}
		l.rig = aRigAt(t, s, limitedAddr)
		synctest.Wait()
		test(t, l)
	})
}

func (l *streamLimited) startServer(t *testing.T, in *pipes, streams uint32) *provider {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := len(l.servers)
	server := &provider{t: t, addr: in.newAddr(), net: in, options: []grpc.ServerOption{grpc.MaxConcurrentStreams(streams)}}
	server.register("client.authenticate", "message.publish", "client.connected")
	server.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == hook.ProviderLoaded || h.hook == hook.ProviderUnloaded {
			return nil, l.loading(number, h)
		}
		l.held.Add(1)
		defer l.held.Add(-1)
		select {
		case <-l.gate:
		case <-ctx.Done():
		}
		return nil, ctx.Err()
	})
	server.start()
	l.servers = append(l.servers, server)
	return server
}

func (l *streamLimited) dialled() []*provider {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.servers
}

// begin starts calls that must succeed after release. With hook.None, they are calls of another service.
func (l *streamLimited) begin(calls int, h hook.Hook, node string) {
	for i := range calls {
		path, body := "/shop.Stock/Watch", []byte("stock")
		if h != hook.None {
			path, body = hook.Method{Version: hook.V2, Hook: h}.Path(), request(h, fmt.Sprint(i), "t", node)
		}
		l.calls.Go(func() {
			if _, err := l.invokeIn(time.Hour, path, body); err != nil {
				l.t.Error(err)
			}
		})
	}
	synctest.Wait()
}

func (l *streamLimited) release() {
	close(l.gate)
	l.calls.Wait()
}

func (l *streamLimited) want(calls, connections int32) {
	l.t.Helper()
	synctest.Wait()
	if held, open := l.held.Load(), l.open.Load(); held != calls || open != connections {
		l.t.Errorf("the endpoint has %d calls on %d connections, want %d on %d", held, open, calls, connections)
	}
}

// additionalError returns the error in the next status.
func (l *streamLimited) additionalError() string {
	synctest.Sleep(200 * ms)
	return l.status(limitedAddr).AdditionalConnectError
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func TestAdditionalConnectionsServeStreamsBeyondTheLimitAndCloseWhenIdle(t *testing.T) {
	b := budget.New()
	withStreamLimit(t, 100, setup{general: true, budget: b}, func(t *testing.T, l *streamLimited) {
		l.begin(100, hook.None, "")
		synctest.Sleep(time.Second)
		l.want(100, 1)
		l.begin(21, hook.None, "")
		l.want(121, 2)
		synctest.Sleep(time.Minute)
		l.want(121, 2)
		if files := b.Stats()[budget.Call].Held.Files; files != 1 {
			t.Errorf("the budget holds %d files, want 1", files)
		}
		l.release()
		synctest.Sleep(15 * time.Second)
		l.want(0, 1)
		if held := b.Stats()[budget.Call].Held; held != (budget.Amount{}) {
			t.Errorf("the budget still holds %+v", held)
		}
	})
}

func TestAdditionalConnectionsCloseUnderALoadThatTheFirstCanCarry(t *testing.T) {
	withStreamLimit(t, 2, setup{general: true}, func(t *testing.T, l *streamLimited) {
		l.begin(8, hook.None, "")
		l.release()
		for range 150 {
			l.begin(2, hook.None, "")
			synctest.Sleep(100 * ms)
		}
		l.want(0, 1)
	})
}

func TestAdditionalConnectionsGetEachOnProviderLoadedBeforeTheNodesCalls(t *testing.T) {
	for _, streams := range []int32{1, 10} {
		withStreamLimit(t, uint32(streams), setup{}, func(t *testing.T, l *streamLimited) {
			l.mustLoad(node1)
			l.begin(30, hook.ClientAuthenticate, node1)
			l.mustLoad(node2) // All connections are full.
			l.begin(30, hook.ClientAuthenticate, node2)
			if held := l.held.Load(); held != 60 {
				t.Errorf("with %d streams, the endpoint has %d of 60 calls", streams, held)
			}
			l.release()
			l.begin(60, hook.ClientAuthenticate, node2)
			for _, server := range l.dialled() {
				loads := make(map[string]int)
				for _, call := range server.got(hook.ProviderLoaded, hook.ClientAuthenticate) {
					if call.hook == hook.ProviderLoaded {
						loads[call.node]++
					} else if loads[call.node] == 0 {
						t.Errorf("%s got a call of %s before its OnProviderLoaded", server.addr, call.node)
					}
				}
				if loads[node1] != 1 || loads[node2] != 1 {
					t.Errorf("%s got OnProviderLoaded %v times, want once for each node", server.addr, loads)
				}
			}
		})
	}
}

func TestAdditionalConnectionsServeABurstInTimeAlthoughEachTakesLongToLoad(t *testing.T) {
	withStreamLimit(t, 10, setup{}, func(t *testing.T, l *streamLimited) {
		l.loading = func(int, received) error {
			<-time.After(500 * ms)
			return nil
		}
		l.mustLoad(node1)
		l.begin(200, hook.ClientAuthenticate, node1)
		synctest.Sleep(3 * time.Second)
		l.want(200, 20)
		l.release()
	})
}

func TestAdditionalConnectionsAreNotOpenedForOnProviderLoadedAlone(t *testing.T) {
	withStreamLimit(t, 2, setup{}, func(t *testing.T, l *streamLimited) {
		l.loading = func(int, received) error {
			<-time.After(10 * ms)
			return nil
		}
		var nodes sync.WaitGroup
		for i := range 20 {
			nodes.Go(func() { l.mustLoad(fmt.Sprint("emqx@", i)) })
		}
		nodes.Wait()
		l.want(0, 1)
	})
}

func TestAdditionalConnectionsDoNotLetAnUnloadOvertakeALoad(t *testing.T) {
	withStreamLimit(t, 2, setup{}, func(t *testing.T, l *streamLimited) {
		var loading atomic.Int32
		var unloaded atomic.Bool
		l.loading = func(server int, h received) error {
			if h.hook == hook.ProviderUnloaded {
				unloaded.Store(loading.Load() == 0)
			} else if server > 0 {
				loading.Add(1)
				<-time.After(time.Second)
				loading.Add(-1)
			}
			return nil
		}
		l.mustLoad(node1)
		l.begin(3, hook.ClientAuthenticate, node1)
		l.mustCall(hook.ProviderUnloaded, "", "")
		l.release()
		synctest.Sleep(2 * time.Second)
		if !unloaded.Load() {
			t.Error("OnProviderUnloaded did not arrive after the end of OnProviderLoaded")
		}
	})
}

func TestAdditionalConnectionsStayWithinMaxConnections(t *testing.T) {
	for maxCalls, connections := range map[int32]int32{10: 1, 25: 3} {
		withStreamLimit(t, 10, setup{}, func(_ *testing.T, l *streamLimited) {
			l.pool.Update([]balancer.Endpoint{{Addr: limitedAddr, MaxConnections: int(maxCalls)}})
			l.mustLoad(node1)
			synctest.Sleep(time.Second)
			l.begin(100, hook.ClientAuthenticate, node1)
			synctest.Sleep(time.Second)
			l.want(maxCalls, connections)
			l.release()
		})
	}
}

func TestAdditionalConnectionsLetLoginsPassMessagesThatHang(t *testing.T) {
	withStreamLimit(t, 8, setup{}, func(_ *testing.T, l *streamLimited) {
		l.mustLoad(node1)
		l.begin(16, hook.MessagePublish, node1)
		l.begin(1, hook.ClientAuthenticate, node1)
		l.want(17, 3)
		l.release()
	})
}

func TestAdditionalConnectionsCarryNotifications(t *testing.T) {
	early := exhook.Settings{Hooks: &exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected}}}
	withStreamLimit(t, 2, setup{settings: early}, func(t *testing.T, l *streamLimited) {
		l.mustLoad(node1)
		l.begin(6, hook.ClientConnected, node1)
		l.want(6, 3)
		l.release()
		synctest.Wait()
		if left, _ := l.u.Backlog(); left != 0 {
			t.Errorf("%d notifications were not delivered", left)
		}
	})
}

func TestAdditionalConnectionsThatFailAreReportedAndDoNotEjectTheServer(t *testing.T) {
	var files atomic.Int64
	measure := func(b *budget.Budget) {
		b.Update(func() budget.Measurement {
			return budget.Measurement{Limit: budget.Amount{Memory: 1 << 30, Files: 1000}, Free: budget.Amount{Memory: 1 << 30, Files: files.Load()}}
		})
	}
	var loadsFail atomic.Bool
	for want, fault := range map[string]func(l *streamLimited, on bool){
		"connection refused":            func(l *streamLimited, on bool) { l.refuse.Store(on) },
		"OnProviderLoaded: Internal":    func(_ *streamLimited, on bool) { loadsFail.Store(on) },
		"short of memory or open files": func(_ *streamLimited, on bool) { files.Store(map[bool]int64{false: 1000}[on]) },
	} {
		b := budget.New()
		withStreamLimit(t, 2, setup{budget: b}, func(t *testing.T, l *streamLimited) {
			l.loading = func(int, received) error {
				if loadsFail.Load() {
					return status.Error(codes.Internal, "not yet")
				}
				return nil
			}
			l.mustLoad(node1)
			files.Store(1000)
			fault(l, true)
			measure(b)
			l.begin(4, hook.None, "")
			l.begin(1, hook.ClientAuthenticate, node1)
			synctest.Sleep(10 * time.Second)
			if got := l.additionalError(); !strings.Contains(got, want) {
				t.Errorf("the status has the error %q, want %q", got, want)
			}
			if lines := strings.Count(l.log.String(), "cannot open another connection"); lines != 1 {
				t.Errorf("%s: the log has %d warnings, want 1", want, lines)
			}
			if dials := len(l.dialled()); dials > 25 {
				t.Errorf("%s: %d connections were opened in 10 s", want, dials)
			}
			if !l.pool.InUse(l.pool.Members()[0].ID) {
				t.Errorf("%s: the server was ejected", want)
			}
			fault(l, false)
			measure(b)
			synctest.Sleep(2 * time.Second)
			if got, held := l.additionalError(), l.held.Load(); got != "" || held != 5 {
				t.Errorf("%s: afterwards, the endpoint has %d of 5 calls, and the error is %q", want, held, got)
			}
			l.release()
		})
	}
}

func TestAdditionalConnectionsFinishTheirCallsAndClose(t *testing.T) {
	for name, c := range map[string]struct {
		event func(l *streamLimited)
		left  int32
	}{
		"the endpoint is removed": {func(l *streamLimited) { l.endpoints() }, 0},
		"the upstream is drained": {func(l *streamLimited) { go func() { must.Succeed(l.t, l.u.Drain(l.t.Context())) }() }, 0},
		"the first gets GOAWAY":   {func(l *streamLimited) { go l.dialled()[0].server.GracefulStop() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withStreamLimit(t, 2, setup{general: true}, func(_ *testing.T, l *streamLimited) {
				l.begin(6, hook.None, "")
				c.event(l)
				synctest.Sleep(2 * time.Second)
				l.release()
				synctest.Sleep(time.Second)
				l.want(0, c.left)
			})
		})
	}
}

func TestTheEndOfAnAdditionalConnectionLeavesTheOthersAlone(t *testing.T) {
	withStreamLimit(t, 2, setup{general: true}, func(t *testing.T, l *streamLimited) {
		l.begin(2, hook.None, "")
		lost := make(chan error)
		go func() {
			_, err := l.invoke("/shop.Stock/Watch", nil)
			lost <- err
		}()
		l.want(3, 2)
		l.dialled()[1].kill()
		wantCode(t, <-lost, codes.Unavailable)
		l.begin(1, hook.None, "")
		l.want(3, 2)
		if got := l.additionalError(); got != "" {
			t.Errorf("the status has the error %q", got)
		}
		l.release()
	})
}
