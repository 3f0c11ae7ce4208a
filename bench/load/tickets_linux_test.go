package load_test

import (
	"crypto/tls"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestFullHandshakesAskForTicketsAndOfferNone(t *testing.T) {
	const conns = 40 // More than connect at once, so that later clients could use the tickets of earlier clients.
	setups := func(t *testing.T, opts load.Options) {
		must.Value(new(load.Setups).Run(t.Context(), load.SetupOptions{Options: opts, Workers: 2}))(t)
	}
	for name, connect := range map[string]func(*testing.T, load.Options){
		"setups": setups,
		"setups with TLS 1.2": func(t *testing.T, opts load.Options) {
			opts.TLS12 = true
			setups(t, opts)
		},
		"clients that stay": func(t *testing.T, opts load.Options) {
			clients, _, err := load.Connect(t.Context(), opts)
			must.Succeed(t, err)
			clients.Close()
		},
		"storm": func(t *testing.T, opts load.Options) {
			clients, _, err := load.Storm(t.Context(), stormAt(opts.Addr, opts.Conns))
			must.Succeed(t, err)
			clients.Close()
		},
		"fleet": func(t *testing.T, opts load.Options) {
			fleet, _, err := load.ConnectFleet(t.Context(), load.FleetOptions{Options: opts, Period: fleetPeriod})
			must.Succeed(t, err)
			fleet.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			var issued, offered atomic.Int64
			server := new(tls.Config)
			server.WrapSession = func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
				issued.Add(1)
				return server.EncryptTicket(state, session)
			}
			server.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
				if len(ticket) > 0 {
					offered.Add(1)
				}
				return server.DecryptTicket(ticket, state)
			}
			addr, root := terminateWith(t, listen(t).Addrs()[0], server)
			connect(t, load.Options{Addr: addr, CA: root, ServerName: "soak.test", Conns: conns})
			if issued.Load() != conns || offered.Load() != 0 {
				t.Errorf("the server issued %d tickets and was offered %d, want %d and 0", issued.Load(), offered.Load(), conns)
			}
		})
	}
}
