package e2e

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/credentials/insecure"
)

func TestLoginsBeyondAHookServersLimitOfStreamsAreServedBeforeAndAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	const logins = 50
	p := startGateOf(t, &provider{hooks: []string{"client.authenticate"}, maxStreams: 10})
	l := startUpgradable(t, hooking("exhook: {}", p.provider))
	var all sync.WaitGroup
	logIn := func(name string) {
		node := startEMQX(t, l.addr("hooks"), name, insecure.NewCredentials())
		node.timeout = time.Hour
		node.awaitLoad()
		for i := range logins {
			all.Go(func() {
				if got, err := node.authenticate(fmt.Sprint("device-", i)); got != allowed {
					t.Errorf("%s got the response %q and the error %v", name, got, err)
				}
			})
		}
	}
	logIn("emqx@10.0.0.1")
	p.awaitCalls(t, logins)
	l.upgrade()
	logIn("emqx@10.0.0.2")
	p.awaitCalls(t, 2*logins)
	close(p.open)
	all.Wait()
}
