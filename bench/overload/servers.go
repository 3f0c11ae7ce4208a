package overload

import (
	"fmt"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/mqedge/mqedge/bench/hook"
)

// Servers are hook servers, each with its own workers and queue.
type Servers struct {
	all     []server
	serving sync.WaitGroup
}

type server struct {
	addr string
	grpc *grpc.Server
	pool *pool
}

// Listen opens the addresses and serves them until Close.
func Listen(addrs ...string) (*Servers, error) {
	s := new(Servers)
	for _, addr := range addrs {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			s.Close()
			return nil, fmt.Errorf("hook server: %w", err)
		}
		each := server{addr: l.Addr().String(), pool: newPool()}
		each.grpc = grpc.NewServer(grpc.UnknownServiceHandler(each.handle), grpc.WaitForHandlers(true))
		s.all = append(s.all, each)
		s.serving.Go(func() { _ = each.grpc.Serve(l) })
	}
	return s, nil
}

// Addrs returns the addresses in the order of Listen, with their actual ports.
func (s *Servers) Addrs() (addrs []string) {
	for _, each := range s.all {
		addrs = append(addrs, each.addr)
	}
	return addrs
}

// Pause stalls all workers for d, as a common database would. It returns at once, and the servers still accept calls.
func (s *Servers) Pause(d time.Duration) {
	for _, each := range s.all {
		each.pool.pause(d)
	}
}

// Close closes all connections and waits for the workers.
func (s *Servers) Close() {
	for _, each := range s.all {
		each.grpc.Stop()
	}
	s.serving.Wait()
}

func (s server) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	switch method {
	case hook.ProviderLoaded:
		return s.respond(stream, 0, hook.LoginHooksAnswer())
	case hook.Connect, hook.Authenticate, hook.SessionCreated, hook.Connected, hook.Connack, hook.Publish:
		return s.respond(stream, randomWork(), hook.ServerAnswer(method))
	default:
		return status.Error(codes.Unimplemented, "method not found")
	}
}

func (s server) respond(stream grpc.ServerStream, work time.Duration, message []byte) error {
	if err := stream.RecvMsg(new(emptypb.Empty)); err != nil {
		return err
	}
	if err := s.pool.work(stream.Context(), work); err != nil {
		return status.FromContextError(err).Err()
	}
	// Unknown fields are sent unchanged, so no generated code is needed.
	response := new(emptypb.Empty)
	response.ProtoReflect().SetUnknown(message[hook.PrefixSize:])
	return stream.SendMsg(response)
}
