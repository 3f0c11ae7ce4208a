package haproxy

import (
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestClientsLeaveServersThatAreMarkedDown(t *testing.T) {
	const text = "defaults\n mode tcp\nlisten a\n bind :1883\n"
	for servers, want := range map[string]string{
		" server a 10.0.0.1:1883 check on-marked-down shutdown-sessions\n":                                           "close",
		" default-server check on-marked-down shutdown-sessions\n server a 10.0.0.1:1883\n server b 10.0.0.2:1883\n": "close",
		" server a 10.0.0.1:1883 on-marked-down shutdown-sessions\n":                                                 "keep", // nothing marks it
		" server a 10.0.0.1:1883 check\n":                                                                            "keep",
	} {
		result, err := importText(t, text+servers, convert.Options{})
		must.Succeed(t, err)
		for _, u := range result.Config.Upstreams {
			if u.Health.OnDown != want {
				t.Errorf("%s: %s, want %s", servers, u.Health.OnDown, want)
			}
		}
		if len(result.Config.Upstreams) != 1 || len(result.Notes) > 0 {
			t.Errorf("%s: %d upstreams, %v", servers, len(result.Config.Upstreams), result.Notes)
		}
	}
}

func TestEachServerKeepsItsCheckPortAndTheAuthorization(t *testing.T) {
	const path = "/api/v5/load_rebalance/availability_check"
	for _, check := range []string{
		"option httpchk\n http-check send meth GET uri " + path + ` hdr Authorization "Basic abc"`,
		"option httpchk GET " + path + ` HTTP/1.1\r\nAuthorization:\ Basic\ abc`,
	} {
		wantImport(t, "listen a\n bind :1883\n "+check+"\n server a 127.0.0.1:3001 check port 5001\n server b 127.0.0.1:3002 check port 5002\n",
			"name: a, check_port: 5001", "name: b, check_port: 5002", "type: emqx", "authorization: Basic abc")
	}
}
