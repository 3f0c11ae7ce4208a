package e2e

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAHookServerWithAnotherProtocolIsNamed(t *testing.T) {
	t.Parallel()
	plain, secure := httptest.NewServer(http.NotFoundHandler()), httptest.NewUnstartedServer(http.NotFoundHandler())
	t.Cleanup(plain.Close)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	t.Cleanup(secure.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must.Succeed(t, os.WriteFile(ca, testcert.Encode(secure.Certificate()), 0o600))
	for _, test := range []struct {
		server    *httptest.Server
		tls, want string
	}{
		{plain, "", "speaks HTTP/1.1"},
		{secure, "", "expects TLS"},
		{secure, fmt.Sprintf(", tls: {ca_file: %q}", ca), "offers only HTTP/1.1"},
	} {
		address := test.server.Listener.Addr().String()
		e := start(t, fmt.Sprintf(`
listeners:
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: servers}
upstreams:
  servers: {exhook: {}, endpoints: %s%s}
`, endpoints(address), test.tls))
		testwait.Until(t, "the hook server "+test.want, func() bool {
			return strings.Contains(e.endpoint("servers", address).Reason, test.want)
		})
	}
}
