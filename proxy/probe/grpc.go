package probe

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// GRPC asks grpc.health.v1 about the server as a whole. A server without that service is alive if it answers so, which takes a working
// connection.
type GRPC struct {
	Dialer    dial.Dialer
	AnyStatus bool // every answer except NOT_SERVING is alive: the server has another purpose
}

// Probe implements [balancer.Prober].
func (p GRPC) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return result(ctx, p.probe(ctx, addr))
}

func (p GRPC) probe(ctx context.Context, addr string) error {
	conn, err := connect(ctx, p.Dialer.ForHTTP2(), addr)
	if err != nil {
		return err
	}
	defer conn.release()
	defer conn.Close()
	if err := conn.start(); err != nil {
		return err
	}
	c, err := p.clientOver(conn, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	calls, answer := p.Dialer.Calls, new(grpc_health_v1.HealthCheckResponse)
	err = c.Invoke(ctx, calls.AddPath+grpc_health_v1.Health_Check_FullMethodName, &grpc_health_v1.HealthCheckRequest{}, answer,
		grpc.PerRPCCredentials(callHeaders(calls.Own)))
	s := status.Convert(err)
	switch s.Code() {
	case codes.OK:
		serving := answer.Status
		if serving == grpc_health_v1.HealthCheckResponse_SERVING || p.AnyStatus && serving != grpc_health_v1.HealthCheckResponse_NOT_SERVING {
			return nil
		}
		return fmt.Errorf("grpc.health.v1 reports %v", serving)
	case codes.Unimplemented:
		return nil
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
	default:
		if p.AnyStatus {
			return nil
		}
	}
	return fmt.Errorf("grpc.health.v1: %s", calls.Redact(s.Message()))
}

// clientOver returns a client that uses conn and makes no connection of its own. The caller still has to close conn.
func (p GRPC) clientOver(c *conn, addr string) (*grpc.ClientConn, error) {
	security := insecure.NewCredentials()
	if p.Dialer.TLS != nil {
		security = handshakeDone{credentials.NewTLS(nil)}
	}
	stream := c.Conn.Conn
	var used atomic.Bool
	once := func(context.Context, string) (net.Conn, error) {
		if used.Swap(true) {
			return nil, errClosed
		}
		return stream, nil
	}
	return grpc.NewClient("passthrough:///"+addr, grpc.WithContextDialer(once), grpc.WithTransportCredentials(security),
		grpc.WithAuthority(p.Dialer.AuthorityOf(addr)), grpc.WithUserAgent("mqedge-probe"), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())
}

// callHeaders adds headers to a call. As metadata, grpc-go would refuse some names and values that forwarded calls can have.
type callHeaders forwarded.Edits

func (h callHeaders) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	fields := make(map[string]string)
	for name, value := range forwarded.Edits(h).Added {
		if raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(value, "=")); err == nil && strings.HasSuffix(name, "-bin") {
			value = string(raw) // grpc-go encodes it again.
		}
		fields[name] = value
	}
	return fields, nil
}

func (callHeaders) RequireTransportSecurity() bool { return false }

// handshakeDone tells grpc-go that a connection has TLS already, so that its requests get the right scheme. The dialler has made the
// handshake, so a probe accepts the same peers as calls do. grpc-go's own handshake would refuse those without ALPN.
type handshakeDone struct {
	credentials.TransportCredentials
}

func (handshakeDone) ClientHandshake(_ context.Context, _ string, c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, credentials.TLSInfo{CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}}, nil
}

func (h handshakeDone) Clone() credentials.TransportCredentials { return h }
