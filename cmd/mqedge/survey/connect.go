package survey

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
)

const (
	// AskTimeout is the time that an endpoint has for a response.
	AskTimeout = 3 * time.Second
	// DeliveryTimeout ends a delivery check whose rounds keep contradicting each other.
	DeliveryTimeout = 10 * time.Second
)

// NewDialer returns a dialler that looks to endpoints like that of a running edge.
func NewDialer(name string, u *configs.Upstream) (dial.Dialer, error) {
	d := dial.Dialer{Proxy: dial.ProxyVersion(u.SendProxy), Sources: ports.New()}
	var sources []netip.Addr
	for _, text := range u.SourceAddresses {
		source, err := netip.ParseAddr(text)
		if err != nil {
			return d, err
		}
		sources = append(sources, source)
	}
	d.Sources.Configure(sources, ports.Available())
	if t := u.TLS; t != nil {
		store, err := certs.OpenClient("upstreams."+name, certs.ClientOptions{
			CAFile: t.CAFile, CertFile: t.CertFile, KeyFile: t.KeyFile, ServerName: t.ServerName, Legacy: t.Legacy,
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			return d, err
		}
		d.TLS = store.ClientConfig
	}
	return d, nil
}

// Cause describes an error in the operator's terms.
func Cause(err error) string {
	noName, isName := errors.AsType[*net.DNSError](err)
	op, inOperation := errors.AsType[*net.OpError](err)
	switch {
	case isName:
		return "the name cannot be resolved: " + noName.Err
	case dial.IsLimit(err):
		return err.Error() // it has a remedy
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused: nothing listens there"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "there is no route to the host"
	case errors.Is(err, context.DeadlineExceeded), inOperation && op.Timeout():
		return fmt.Sprintf("no answer within %v: the endpoint hangs, or a firewall drops the packets", AskTimeout)
	case inOperation:
		return op.Err.Error()
	}
	return err.Error()
}

// CheckOnce runs a delivery check that only reports. The configuration says how it connects.
func CheckOnce(ctx context.Context, upstream string, endpoints []balancer.Endpoint, config delivery.Config) *delivery.Result {
	check := delivery.New(delivery.Options{Upstream: upstream, ClientID: "mqedge-probe-doctor-delivery", Log: slog.New(slog.DiscardHandler)})
	config.Policy = delivery.Report
	config.Known = func() []balancer.Endpoint { return endpoints }
	config.Pool = balancer.New(upstream, balancer.Options{})
	check.Configure(config)
	return check.Once(ctx)
}

// NewClientID returns a client id that no other probe has.
func NewClientID() string { return "mqedge-probe-doctor-" + strings.ToLower(rand.Text()[:6]) }
