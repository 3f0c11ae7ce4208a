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

// GRPC is a health check that calls grpc.health.v1 for the server as a whole. The status Unimplemented counts as alive too, because it
// shows that the connection works.
type GRPC struct {
	Dialer    dial.Dialer
	AnyStatus bool // Any response except NOT_SERVING counts as alive. It is for servers that may not offer a health service.
}

// Probe implements [balancer.Prober].
func (p GRPC) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return probeResult(ctx, p.probe(ctx, addr))
}

func (p GRPC) probe(ctx context.Context, addr string) error {
	conn, err := connect(ctx, p.Dialer.ForHTTP2(), addr)
	if err != nil {
		return err
	}
	defer conn.detachContext()
	defer conn.Close()
	if err := conn.startProxyAndTLS(); err != nil {
		return err
	}
	client, err := p.clientOver(conn, addr)
	if err != nil {
		return err
	}
	defer client.Close()
	callSettings, response := p.Dialer.Calls, new(grpc_health_v1.HealthCheckResponse)
	pathPrefix, configuredHeaders := callSettings.AddPath, callSettings.Own
	err = client.Invoke(ctx, pathPrefix+grpc_health_v1.Health_Check_FullMethodName, &grpc_health_v1.HealthCheckRequest{}, response,
		grpc.PerRPCCredentials(callHeaders(configuredHeaders)))
	s := status.Convert(err)
	switch s.Code() {
	case codes.OK:
		serving := response.Status
		if serving == grpc_health_v1.HealthCheckResponse_SERVING || p.AnyStatus && serving != grpc_health_v1.HealthCheckResponse_NOT_SERVING {
			return nil
		}
		return fmt.Errorf("grpc.health.v1 reports %v", serving)
	case codes.Unimplemented:
		return nil
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled: // These fail even with AnyStatus.
	default:
		if p.AnyStatus {
			return nil
		}
	}
	return fmt.Errorf("grpc.health.v1: %s", callSettings.Redact(s.Message()))
}

// clientOver returns a client that uses conn and makes no connection of its own. The caller still has to close conn.
func (p GRPC) clientOver(conn *conn, addr string) (*grpc.ClientConn, error) {
	security := insecure.NewCredentials()
	if p.Dialer.TLS != nil {
		security = handshakeDone{credentials.NewTLS(nil)}
	}
	tcpOrTLS := conn.Conn.Conn
	var used atomic.Bool
	dialOnce := func(context.Context, string) (net.Conn, error) {
		if used.Swap(true) {
			return nil, errClosed
		}
		return tcpOrTLS, nil
	}
	return grpc.NewClient("passthrough:///"+addr, grpc.WithContextDialer(dialOnce), grpc.WithTransportCredentials(security),
		grpc.WithAuthority(p.Dialer.AuthorityOf(addr)), grpc.WithUserAgent("mqedge-probe"), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())
}

// callHeaders adds the upstream's configured headers to the health call. It poses as per-RPC credentials, because in ordinary metadata
// grpc-go would reject some names and values that mqedge can add to forwarded calls.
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
// handshake, so a probe accepts the same peers as forwarded calls do. grpc-go's own handshake would refuse a peer without ALPN.
type handshakeDone struct {
	credentials.TransportCredentials
}

func (handshakeDone) ClientHandshake(_ context.Context, _ string, c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, credentials.TLSInfo{SecurityLevel: credentials.PrivacyAndIntegrity}, nil
}

func (h handshakeDone) Clone() credentials.TransportCredentials { return h }
